package sshkey

import (
	"encoding/base64"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

var (
	digits = base64.StdEncoding.EncodeToString(append([]byte("\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x20"), make([]byte, 32)...))
	line   = "ssh-ed25519 " + digits
	putty  = begin + "\r\nComment: \"anna's \\\r\nlaptop\"\r\n" + digits[:40] + "\r\n" + digits[40:] + "\r\n" + end + "\r\n"
)

func TestKeysAsPeopleSaveThem(t *testing.T) {
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(line + "\r\n")
	for _, file := range []string{line, "\ufeff" + line + "\r\n", "# mine\r\r" + line + "\r", wide, putty} {
		if got, err := Lines([]byte(file)); err != nil || len(got) != 1 || got[0] != line {
			t.Errorf("%q: %q, %v", file, got, err)
		}
	}
	for file, want := range map[string]string{
		"\n":                                  "no public key",
		"PuTTY-User-Key-File-3: ssh-ed25519":  "private key",
		"-----BEGIN OPENSSH PRIVATE KEY-----": "private key",
		line[:40] + "\n" + line[40:]:          "on one line",
		putty[:len(putty)-10]:                 "last line",
		begin + "\n////\n" + end:              "damaged",
	} {
		if got, err := Lines([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v", file, got, err)
		}
	}
}

func FuzzLines(f *testing.F) {
	f.Add([]byte(putty + line))
	f.Fuzz(func(t *testing.T, file []byte) {
		if keys, _ := Lines(file); strings.ContainsAny(strings.Join(keys, ""), "\r\n") {
			t.Errorf("%q", keys)
		}
	})
}

package accounts

import (
	"encoding/base64"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

var (
	keyDigits = base64.StdEncoding.EncodeToString(append([]byte("\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x20"), make([]byte, 32)...))
	keyLine   = "ssh-ed25519 " + keyDigits
	puttyKey  = blockBegin + "\r\nComment: \"anna's \\\r\nlaptop\"\r\n" + keyDigits[:40] + "\r\n" + keyDigits[40:] + "\r\n" + blockEnd + "\r\n"
)

func TestKeysAsPeopleSaveThem(t *testing.T) {
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(keyLine + "\r\n")
	for _, file := range []string{keyLine, "\ufeff" + keyLine + "\r\n", "# mine\r\r" + keyLine + "\r", wide, puttyKey} {
		if got, err := AuthorizedKeys([]byte(file)); err != nil || len(got) != 1 || got[0] != keyLine {
			t.Errorf("%q: %q, %v", file, got, err)
		}
	}
	for file, want := range map[string]string{
		"\n":                                  "no public key",
		keyLine[:len(keyLine)-8]:              "whole",
		"PuTTY-User-Key-File-3: ssh-ed25519":  "private key",
		"-----BEGIN OPENSSH PRIVATE KEY-----": "private key",
		keyLine[:40] + "\n" + keyLine[40:]:    "on one line",
		puttyKey[:len(puttyKey)-10]:           "last line",
		blockBegin + "\n////\n" + blockEnd:    "damaged",
	} {
		if got, err := AuthorizedKeys([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v", file, got, err)
		}
	}
}

func FuzzAuthorizedKeys(f *testing.F) {
	f.Add([]byte(puttyKey + keyLine))
	f.Fuzz(func(t *testing.T, file []byte) {
		if keys, _ := AuthorizedKeys(file); strings.ContainsAny(strings.Join(keys, ""), "\r\n") {
			t.Errorf("%q", keys)
		}
	})
}

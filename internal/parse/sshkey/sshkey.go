// Package sshkey reads public SSH keys as OpenSSH, PuTTY and Windows save them.
package sshkey

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/internal/parse/sheet"
)

// RFC 4716, which PuTTY's "Save public key" writes.
const (
	begin = "---- BEGIN SSH2 PUBLIC KEY ----"
	end   = "---- END SSH2 PUBLIC KEY ----"
)

// Lines returns the keys of a file as lines of authorized_keys. It checks only their outline.
func Lines(file []byte) (keys []string, err error) {
	text, err := sheet.Text(file)
	if err != nil {
		return nil, fmt.Errorf("%w. A public key is in the file that ends in .pub", err)
	}
	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })
	for len(lines) > 0 {
		line := strings.TrimSpace(lines[0])
		switch lines = lines[1:]; {
		case line == "" || line[0] == '#':
			continue
		case line == begin:
			if line, lines, err = block(lines); err != nil {
				return nil, err
			}
		case strings.HasPrefix(line, "PuTTY-User-Key-File"), strings.HasPrefix(line, "----") && strings.Contains(line, "PRIVATE"):
			return nil, errors.New("this is a private key, not a public key; use the file that ends in .pub")
		case !strings.Contains(line, " AAAA") && !strings.Contains(line, "\tAAAA"): // the length of the type's name
			return nil, errors.New("this is not a public key such as `ssh-ed25519 AAAA...` on one line; use the file that ends in .pub")
		}
		keys = append(keys, line)
	}
	if keys == nil {
		return nil, errors.New("there is no public key in it")
	}
	return keys, nil
}

// block converts the lines after begin, and returns those after end.
func block(lines []string) (key string, rest []string, err error) {
	var digits strings.Builder
	continued := false
	for i, line := range lines {
		switch line = strings.TrimSpace(line); {
		case continued || strings.Contains(line, ":"): // a header
			continued = strings.HasSuffix(line, `\`)
		case line != end:
			digits.WriteString(line)
		default:
			raw, err := base64.StdEncoding.DecodeString(digits.String())
			if err != nil || len(raw) < 4 || uint64(binary.BigEndian.Uint32(raw)) > uint64(len(raw)-4) {
				return "", nil, errors.New("the public key is damaged; save it again")
			}
			kind := string(raw[4 : 4+binary.BigEndian.Uint32(raw)])
			if kind == "" || strings.ContainsFunc(kind, func(r rune) bool { return r <= ' ' || r > '~' }) {
				return "", nil, errors.New("the public key has no valid type; save it again")
			}
			return kind + " " + digits.String(), lines[i+1:], nil
		}
	}
	return "", nil, errors.New("the public key lacks its last line, " + end)
}

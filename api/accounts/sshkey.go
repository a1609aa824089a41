// This file reads public SSH keys as OpenSSH and PuTTY save them.

package accounts

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

// KeyAlgoDSA is named only so that such keys can be refused, with ErrDSA.
const KeyAlgoDSA = "ssh-dss"

// ErrDSA refuses a DSA key.
var ErrDSA = errors.New("a DSA key is too weak to log in; make another with: ssh-keygen -t ed25519")

// PuTTY's "Save public key" writes the format of RFC 4716, which the library does not read.
const (
	blockBegin  = "---- BEGIN SSH2 PUBLIC KEY ----"
	blockEnd    = "---- END SSH2 PUBLIC KEY ----"
	blockHeader = `.*:(?:.*\\\n)*.*\n`
)

var keyBlock = lazyregexp.New(blockBegin + `\s*(?:` + blockHeader + `)*([\w+/=\s]+)` + blockEnd)

// SSHKey reads a file that has one public key.
func SSHKey(file []byte) (Key, error) {
	lines, err := AuthorizedKeys(file)
	if err != nil {
		return Key{}, err
	}
	public, _, options, _, err := ssh.ParseAuthorizedKey([]byte(lines[0]))
	_, certificate := public.(*ssh.Certificate)
	if err != nil || certificate || len(options) > 0 || len(lines) > 1 {
		return Key{}, errors.New("give one public key without options, such as the file ~/.ssh/id_ed25519.pub")
	}
	if strings.HasPrefix(lines[0], KeyAlgoDSA) {
		return Key{}, ErrDSA
	}
	return Key{Kind: SSH, ID: ssh.FingerprintSHA256(public), Public: strings.TrimSpace(string(ssh.MarshalAuthorizedKey(public)))}, nil
}

// AuthorizedKeys returns the public keys of a file as lines of authorized_keys.
func AuthorizedKeys(file []byte) (keys []string, err error) {
	text, err := saved.Text(file)
	if err != nil {
		return nil, fmt.Errorf("%w. A public key is in the file that ends in .pub", err)
	}
	for line := range strings.Lines(keyBlock.ReplaceAllStringFunc(text, blockAsLine)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if _, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line)); err != nil {
			return nil, whyNoKey(line)
		}
		keys = append(keys, line)
	}
	if keys == nil {
		return nil, errors.New("there is no public key in it")
	}
	return keys, nil
}

// blockAsLine leaves a damaged block as it is.
func blockAsLine(block string) string {
	digits := strings.Join(strings.Fields(keyBlock.FindStringSubmatch(block)[1]), "")
	var key struct {
		Type string
		Rest []byte `ssh:"rest"`
	}
	raw, err := base64.StdEncoding.DecodeString(digits)
	if err != nil || ssh.Unmarshal(raw, &key) != nil {
		return block
	}
	return key.Type + " " + digits
}

// whyNoKey repeats nothing of the line, which may belong to a private key.
func whyNoKey(line string) error {
	switch {
	case strings.HasPrefix(line, KeyAlgoDSA):
		return ErrDSA
	case line == blockBegin:
		return errors.New("the public key is damaged, or lacks its last line; save it again")
	case strings.HasPrefix(line, "PuTTY-User-Key-File"), strings.HasPrefix(line, "----") && strings.Contains(line, "PRIVATE"):
		return errors.New("this is a private key, not a public key; use the file that ends in .pub")
	}
	return errors.New("this is not a whole public key such as `ssh-ed25519 AAAA...` on one line; use the file that ends in .pub")
}

package users

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/api/accounts"
)

// The kinds of keys. Their lines are "NAME s3:ID:SECRET[:SCOPE]" and "NAME ssh:PUBLIC KEY". No
// user's name has a space, so htpasswd and older gateways leave these lines alone.
const (
	S3  = "s3"
	SSH = "ssh"
)

// Key lets a user in without a password.
type Key struct {
	User   string `json:"user"`
	Kind   string `json:"kind"`
	ID     string `json:"id"`               // the access key, or the fingerprint
	Secret string `json:"secret,omitempty"` // S3's signatures cannot be checked with a hash of it
	Scope
}

func parseKey(name, value string) (Key, bool) {
	user, kind, _ := strings.Cut(name, " ")
	switch kind {
	case S3:
		id, secret, _ := strings.Cut(value, ":")
		secret, text, limited := strings.Cut(secret, ":")
		scope, valid := parseScope(text)
		return Key{user, kind, id, secret, scope}, id != "" && secret != "" && (valid || !limited)
	case SSH:
		public, _, options, _, err := ssh.ParseAuthorizedKey([]byte(value))
		if err == nil && len(options) == 0 {
			return Key{User: user, Kind: kind, ID: ssh.FingerprintSHA256(public)}, true
		}
	}
	return Key{}, false
}

// keyFault says why a key does not do what its line seems to say, or returns "".
func keyFault(key Key, value string) string {
	if key.Kind == SSH && strings.HasPrefix(value, keyAlgoDSA) {
		return accounts.ErrDSA.Error()
	}
	for _, b := range key.Buckets {
		if strings.Contains(b, ",") || strings.Contains(b, " #") {
			return fmt.Sprintf("this key reaches one bucket named %q; separate buckets by /, and put a comment on a line of its own", b)
		}
	}
	return ""
}

// AddS3Key makes a key for name in the file at path.
func AddS3Key(path, name string, scope Scope) (Key, error) {
	if err := scope.Validate(); err != nil {
		return Key{}, err
	}
	return addKey(path, name, S3, keyValue(accounts.NewS3Key(scope.Buckets, scope.ReadOnly)))
}

// SetS3Key gives name the key id in the file at path, or a new secret for it. Neither may have a
// colon or a space.
func SetS3Key(path, name, id, secret string) error {
	if id == "" || secret == "" || strings.ContainsAny(id+secret, ": \t\r\n") {
		return errors.New("an S3 key needs an ID and a secret without colons and spaces")
	}
	_, err := addKey(path, name, S3, id+":"+secret)
	return err
}

// AddSSHKey lets name log in with a public key, given as OpenSSH or PuTTY saves it.
func AddSSHKey(path, name string, text []byte) (Key, error) {
	key, err := accounts.SSHKey(text)
	if err != nil {
		return Key{}, err
	}
	return addKey(path, name, SSH, keyValue(key))
}

// keyValue returns what follows the kind in the line of a key.
func keyValue(k accounts.Key) string {
	if k.Kind == SSH {
		return k.Public
	}
	return k.ID + ":" + k.Secret + ":" + Scope{k.Buckets, k.ReadOnly}.encode()
}

func addKey(path, name, kind, value string) (Key, error) {
	if err := accounts.ValidName(name); err != nil {
		return Key{}, err
	}
	key, _ := parseKey(name+" "+kind, value)
	return key, change(path, func(all []line) []line {
		all = slices.DeleteFunc(all, func(l line) bool { return l.key.User == name && l.key.ID == key.ID })
		return append(all, line{text: name + " " + kind + ":" + value})
	})
}

// RemoveKey removes a key of name, and reports whether it was there.
func RemoveKey(path, name, id string) (was bool, err error) {
	return remove(path, func(l line) bool { return id != "" && l.key.User == name && l.key.ID == id })
}

// Keys lists the keys in the file at path, without their secrets.
func Keys(path string) ([]Key, error) {
	all, err := read(path)
	keys := []Key{}
	for _, l := range all {
		if l.key.ID != "" {
			l.key.Secret = ""
			keys = append(keys, l.key)
		}
	}
	return keys, err
}

// S3Key returns the key with an ID, or the zero Key.
func (f *File) S3Key(id string) (Key, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.refresh(); err != nil {
		return Key{}, err
	}
	for _, key := range f.keys[id] {
		if key.Kind == S3 {
			return key, nil
		}
	}
	return Key{}, nil
}

// HasSSHKey reports whether name may log in with the key that has this fingerprint.
func (f *File) HasSSHKey(name, fingerprint string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.refresh() == nil && slices.ContainsFunc(f.keys[fingerprint], func(k Key) bool { return k.User == name && k.Kind == SSH })
}

// keyAlgoDSA is named only so that such keys can be refused.
const keyAlgoDSA = accounts.KeyAlgoDSA

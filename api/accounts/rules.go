// Names, passwords, keys and folders end up as lines of a users file, whether a machine or the
// colony keeps them. These rules hold for both: what passes them means in a line what it meant
// here.

package accounts

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/crypto/bcrypt"

	"github.com/honeyant/honeyant"
)

// Words with a meaning in folders.
const (
	Everybody = "everybody" // all who log in
	Anonymous = "anonymous" // also those who do not
	EachUser  = "{user}"    // in a directory's path: the name of who has logged in
)

// maxName bounds the bytes of a name in the colony, whose key must fit the registry.
const maxName = 64

// ValidName finds names that no client can say.
func ValidName(name string) error {
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return r == ':' || r == '#' || r == ' ' || !unicode.IsPrint(r) }) {
		return fmt.Errorf("%q cannot be a user's name: it must have no colon, no # and no space", name)
	}
	return nil
}

func validName(name string) error {
	if err := ValidName(name); err != nil {
		return honeyant.E("", honeyant.Invalid, "", err)
	}
	if len(name) > maxName || !utf8.ValidString(name) {
		return refuse(honeyant.Invalid, "%q cannot be a user's name: it must be UTF-8 of at most %d bytes", name, maxName)
	}
	return nil
}

// ValidUser finds names under which nobody can log in to the colony's sites.
func ValidUser(name string) error {
	if IsGroup(name) {
		return refuse(honeyant.Invalid, "%s stands for many visitors, and has only folders; choose another name", name)
	}
	return validName(name)
}

// ValidFolder refuses a directory that a user cannot be given.
func ValidFolder(user, dir string) error {
	parts := strings.Split(dir, "/")
	switch {
	case !path.IsAbs(dir) || path.Clean(dir) != dir:
		return fmt.Errorf("%q cannot be a folder: write the whole path of a directory, such as /srv/colony/anna", dir)
	case !utf8.ValidString(dir) || strings.ContainsFunc(dir, unicode.IsControl) || dir != strings.TrimSpace(dir) || strings.Contains(dir, " #"):
		return fmt.Errorf("%q cannot be a folder: it has a control character, a space at its end or a comment", dir)
	case slices.ContainsFunc(parts, func(part string) bool { return part != EachUser && strings.Contains(strings.ToLower(part), "{user") }):
		return fmt.Errorf("%q cannot be a folder: write %s as a whole name, such as /srv/colony/home/%[2]s", dir, EachUser)
	case user == Anonymous && slices.Contains(parts, EachUser):
		return fmt.Errorf("%s has no name to put into %s", Anonymous, dir)
	}
	return ValidName(user)
}

// ValidBuckets refuses names that cannot be buckets.
func ValidBuckets(names []string) error {
	for _, b := range names {
		if b == "" || b[0] == '.' || b != strings.TrimSpace(b) || !utf8.ValidString(b) || strings.ContainsAny(b, "/*") || strings.ContainsFunc(b, unicode.IsControl) {
			return fmt.Errorf("%q cannot be a bucket: give the name of one directory, such as photos, without a path or pattern", b)
		}
	}
	return nil
}

func (a Account) validate() error {
	err := validName(a.Name)
	texts := []string{a.Hash}
	for _, k := range a.Keys {
		err = cmp.Or(err, ValidBuckets(k.Buckets))
		if strings.Contains(k.Secret, ":") || k.Kind == S3 && strings.Contains(k.ID, ":") {
			err = errors.New("an S3 key has a colon")
		}
		texts = append(texts, k.ID, k.Secret, k.Public)
	}
	texts = slices.Concat(texts, a.Only, a.NamedAt)
	for _, f := range a.Folders {
		err = cmp.Or(err, ValidFolder(a.Name, f.Path))
	}
	if strings.ContainsFunc(strings.Join(texts, ""), unicode.IsControl) {
		err = errors.New("a password or key has a control character")
	}
	if err != nil && honeyant.KindOf(err) != honeyant.Invalid {
		return honeyant.E("", honeyant.Invalid, "", err)
	}
	return err
}

// MadePassword returns a password that nobody can guess and everybody can type.
func MadePassword() string {
	text := strings.ToLower(rand.Text())
	return text[:5] + "-" + text[5:10] + "-" + text[10:15] + "-" + text[15:20]
}

// Hash returns what is stored of a password.
func Hash(password string) (string, error) {
	if password == "" {
		return "", errors.New("an empty password is none")
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost)
	if errors.Is(err, bcrypt.ErrPasswordTooLong) {
		return "", errors.New("a password may have 72 bytes at most")
	}
	return string(hash), err
}

// NewS3Key makes a key for some buckets, or for all.
func NewS3Key(buckets []string, readOnly bool) Key {
	return Key{Kind: S3, ID: "HA" + rand.Text()[:18], Secret: strings.ToLower(rand.Text() + rand.Text())[:40], Buckets: buckets, ReadOnly: readOnly}
}

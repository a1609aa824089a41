package users

import (
	"errors"
	"testing"

	"golang.org/x/crypto/bcrypt"
)

// Were it no hash, the answer for names that are not there would come at once.
func TestStrangersTakeAsLongAsOthers(t *testing.T) {
	if err := bcrypt.CompareHashAndPassword([]byte(stranger), []byte("x")); !errors.Is(err, bcrypt.ErrMismatchedHashAndPassword) {
		t.Error(err)
	}
}

// FuzzLine checks that a line gives one thing at most, and no folder without limiting the users.
func FuzzLine(f *testing.F) {
	for _, text := range []string{"anna:" + stranger, "anna s3:ID:SECRET:ro/a/b", "anna ssh:ssh-ed25519 AAAA", "everybody writes:/home/{user}", "otto reads /x", noFolder} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		l, gives := parse(text), 0
		for _, given := range []string{l.name, l.key.ID, l.folder.Path} {
			if given != "" {
				gives++
			}
		}
		if l.fault(); gives > 1 || l.text != text || l.folder.Path != "" && (!l.limits || l.folder.Path[0] != '/') {
			t.Errorf("%+v", l)
		}
	})
}

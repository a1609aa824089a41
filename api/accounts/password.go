// Users choose their own passwords at a gateway, whose copy of the users may be old. So the old
// password is judged against the entry that the new one replaces: whoever has lost a password by a
// reset or a removal cannot get back in with it.

package accounts

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/crypto/bcrypt"

	"github.com/honeyant/honeyant"
)

// minChosen is in characters. The drive's page has it too.
const minChosen = 8

// ErrWrongPassword is the error of ChangePassword for an old password that is not the user's.
var ErrWrongPassword = errors.New("the old password is wrong")

// hashChosen is Hash for a password that users choose for themselves.
func hashChosen(password string) (string, error) {
	if !utf8.ValidString(password) || strings.ContainsFunc(password, unicode.IsControl) {
		return "", errors.New("a password must be UTF-8 without control characters")
	}
	if utf8.RuneCountInString(password) < minChosen {
		return "", fmt.Errorf("a password needs at least %d characters", minChosen)
	}
	return Hash(password)
}

// ChangePassword is SetPassword for a user who knows the old one. The caller limits guesses.
func (s Store) ChangePassword(ctx context.Context, name, old, password string) error {
	hash, err := hashChosen(password)
	if err != nil {
		return honeyant.E("", honeyant.Invalid, "", err)
	}
	return s.change(ctx, name, func(a *Account, _ bool) error {
		if bcrypt.CompareHashAndPassword([]byte(a.Hash), []byte(old)) != nil {
			return ErrWrongPassword
		}
		a.Hash, a.Invitation = hash, Invitation{}
		return nil
	})
}

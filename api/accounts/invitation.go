// An invitation lets whoever has its link set one user's password, so it must work only once, even
// if two gateways get it together or one dies. It lies in the user's own entry: the step that sets
// the password also ends it, and so does the step that removes the user. Only its hash is stored.

package accounts

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// InvitationPath is below a drive's address. The token follows it.
const InvitationPath = "/.honeyant/invitation/"

const invitationLife = 7 * 24 * time.Hour

// ErrNoInvitation answers a token that is unknown, used, expired or withdrawn, all alike.
var ErrNoInvitation = errors.New("this invitation was used already, or is no longer valid; ask for a new one")

// Invitation is what is stored of a token. The zero value is none.
type Invitation struct {
	Hash    string    `json:"hash"`
	Expires time.Time `json:"expires"`
}

// Open reports whether the invitation can still be used.
func (i Invitation) Open() bool { return time.Now().Before(i.Expires) }

func (i Invitation) admits(token string) bool {
	return subtle.ConstantTimeCompare([]byte(i.Hash), []byte(tokenHash(token))) == 1 && i.Open()
}

func tokenHash(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// newInvitation puts the name into the token, so that a guess costs the colony one read.
func newInvitation(name string) (token string, _ Invitation) {
	token = base64.RawURLEncoding.EncodeToString([]byte(name)) + "-" + rand.Text()
	expires := time.Now().Add(invitationLife).UTC().Truncate(time.Second)
	return token, Invitation{Hash: tokenHash(token), Expires: expires}
}

// invitee returns the name in a token.
func invitee(token string) (name string, ok bool) {
	end := strings.LastIndexByte(token, '-')
	raw, err := base64.RawURLEncoding.DecodeString(token[:max(end, 0)])
	return string(raw), err == nil && ValidUser(string(raw)) == nil
}

// AddInvited makes a user who has a drive, folders and an invitation, but no password yet.
func (s Store) AddInvited(ctx context.Context, name, drive string, folders []Folder) (token string, expires time.Time, err error) {
	if err := ValidUser(name); err != nil {
		return "", time.Time{}, err
	}
	token, invitation := newInvitation(name)
	err = s.change(ctx, name, func(a *Account, exists bool) error {
		if exists {
			return Taken(name)
		}
		a.give(folders)
		a.Invitation = invitation
		a.begin([]string{drive})
		return nil
	})
	return token, invitation.Expires, err
}

// RenewInvitation gives a user an invitation, in place of an earlier one. Their password works
// until it is used.
func (s Store) RenewInvitation(ctx context.Context, name string) (token string, expires time.Time, err error) {
	token, invitation := newInvitation(name)
	return token, invitation.Expires, s.setInvitation(ctx, name, invitation)
}

// WithdrawInvitation ends a user's invitation, if there is one.
func (s Store) WithdrawInvitation(ctx context.Context, name string) error {
	return s.setInvitation(ctx, name, Invitation{})
}

func (s Store) setInvitation(ctx context.Context, name string, invitation Invitation) error {
	return s.changeUser(ctx, name, func(a *Account) error {
		a.Invitation = invitation
		return nil
	})
}

// Invited returns the name of the user whom a token invites. It changes nothing.
func (s Store) Invited(ctx context.Context, token string) (name string, err error) {
	name, ok := invitee(token)
	if !ok {
		return "", ErrNoInvitation
	}
	entry, err := s.Registry.Get(ctx, keyOf(name))
	if err != nil {
		return "", err
	}
	a, _, damage := current(name, entry.Value)
	if damage != nil || !a.Invitation.admits(token) {
		return "", ErrNoInvitation
	}
	return name, nil
}

// AcceptInvitation sets the password of the user whom a token invites.
func (s Store) AcceptInvitation(ctx context.Context, token, password string) (name string, err error) {
	name, err = s.Invited(ctx, token) // first, since a guess must not cost a hash
	if err != nil {
		return "", err
	}
	hash, err := hashChosen(password)
	if err != nil {
		return "", honeyant.E("", honeyant.Invalid, "", err)
	}
	return name, s.change(ctx, name, func(a *Account, _ bool) error {
		if !a.Invitation.admits(token) {
			return ErrNoInvitation
		}
		a.Hash, a.Invitation = hash, Invitation{}
		return nil
	})
}

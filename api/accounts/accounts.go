// Package accounts keeps the users of the colony's sites in the registry: their passwords, keys and
// folders. Commands and gateways change them only through a Store.
//
// One entry holds all of one user, so each change is one step. No change gives anybody more than it
// names: not the removal of the last folder, and not an import of older data.
package accounts

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
)

// Prefix begins the keys of all entries.
const Prefix = registry.Users

// CopyHeader begins the users file that a gateway makes of the accounts.
const CopyHeader = "# The gateway rewrites this file. Change the colony's users with: honeyant user\n"

// limitKey keeps users in their folders after the last folder is gone. No name has a colon.
const limitKey = Prefix + ":limited"

// The kinds of keys.
const (
	S3  = "s3"
	SSH = "ssh"
)

// Account is one user, or the folders of Everybody or Anonymous.
type Account struct {
	Name    string   `json:"name"`
	Hash    string   `json:"hash,omitempty"` // bcrypt; "" without a password
	Keys    []Key    `json:"keys,omitempty"`
	Folders []Folder `json:"folders,omitempty"`
	Admin   bool     `json:"admin,omitempty"` // may act in the dashboard

	NoLinks bool `json:"no_links,omitempty"` // may make none, and those that exist do not work

	// Only has the directories of the user's drives, or Nowhere. Read it with Drives.
	Only []string `json:"only,omitempty"`
	// These say when a directory was given. The user sees nothing that was deleted before.
	DriveDates  map[string]time.Time `json:"drive_dates,omitempty"`
	FolderDates map[string]time.Time `json:"folder_dates,omitempty"`

	// A Successor has the name of a removed user. Only the sites in NamedAt mean them by it.
	Successor bool     `json:"successor,omitempty"`
	NamedAt   []string `json:"named_at,omitempty"`

	// Since is when the name became this person's. Their private folders have no earlier past.
	Since time.Time `json:"since,omitzero"`

	Invitation Invitation `json:"invitation,omitzero"`

	// ID is new whenever a name becomes a user, so that no link passes to a later user of the name.
	ID string `json:"id,omitempty"`

	Revoked bool `json:"revoked,omitempty"` // it has lost something, which an import must not undo
	Removed bool `json:"removed,omitempty"` // only the name is left
}

// Key lets a user in without a password.
type Key struct {
	Kind     string   `json:"kind"`
	ID       string   `json:"id"`                // the access key, or the fingerprint
	Secret   string   `json:"secret,omitempty"`  // of S3
	Public   string   `json:"public,omitempty"`  // of SSH, as in authorized_keys
	Buckets  []string `json:"buckets,omitempty"` // none: all
	ReadOnly bool     `json:"read_only,omitempty"`
}

// Folder is a directory that a user may reach.
type Folder struct {
	Path     string `json:"path"` // from the volume's root
	ReadOnly bool   `json:"read_only,omitempty"`
}

// IsGroup reports whether name stands for many visitors. It has folders, but no login.
func IsGroup(name string) bool { return name == Everybody || name == Anonymous }

// HasKey reports whether the user has a key of a kind.
func (a Account) HasKey(kind string) bool {
	return slices.ContainsFunc(a.Keys, func(k Key) bool { return k.Kind == kind })
}

// CanLogIn reports whether the user has a password or a key.
func (a Account) CanLogIn() bool { return a.Hash != "" || len(a.Keys) > 0 }

// All is everybody at one moment.
type All struct {
	Accounts []Account // by name, with those that were removed
	Limited  bool      // users reach only their folders
	Damaged  []string  // names whose entries cannot be read; they let nobody in

	Unconverted []string // users who have all drives until Convert has run
}

// WithoutFolder lists the users who have a drive and a way to log in, but no folder.
func (all All) WithoutFolder() (names []string) {
	for _, a := range all.Accounts {
		if len(a.Drives()) > 0 && (a.CanLogIn() || a.Invitation.Open()) && len(all.Reach(a))+len(a.Folders) == 0 {
			names = append(names, a.Name)
		}
	}
	return names
}

// Store reads and changes the accounts of one colony.
type Store struct{ Registry registry.Client }

func keyOf(name string) string { return Prefix + url.QueryEscape(name) }

func decode(name string, value []byte) (Account, error) {
	var a Account
	if json.Unmarshal(value, &a) != nil || a.Name != name || a.validate() != nil {
		return Account{}, refuse(honeyant.Corrupt, "the entry of %s is damaged; remove it with: honeyant user rm %[1]s", name)
	}
	return a, nil
}

// List returns everybody.
func (s Store) List(ctx context.Context) (All, error) {
	entries, err := s.Registry.List(ctx, Prefix)
	if err != nil {
		return All{}, err
	}
	var all All
	granted := false
	for _, e := range entries {
		if e.Key == limitKey {
			all.Limited = true
			continue
		}
		if e.Key == grantedKey {
			granted = true
			continue
		}
		name, _ := url.QueryUnescape(strings.TrimPrefix(e.Key, Prefix)) // decode refuses ""
		a, err := decode(name, e.Value)
		if err != nil { // it may have had the only folder
			all.Damaged, all.Limited = append(all.Damaged, name), true
			continue
		}
		all.Accounts = append(all.Accounts, a)
		all.Limited = all.Limited || len(a.Folders) > 0
	}
	slices.SortFunc(all.Accounts, func(a, b Account) int { return strings.Compare(a.Name, b.Name) })
	if !granted {
		all.implyDrives()
	}
	return all, nil
}

// Get returns a user who exists, or a group.
func (s Store) Get(ctx context.Context, name string) (Account, error) {
	if err := validName(name); err != nil {
		return Account{}, err
	}
	e, err := s.Registry.Get(ctx, keyOf(name))
	if err != nil {
		return Account{}, err
	}
	a, exists, err := current(name, e.Value)
	if err == nil && !exists && !IsGroup(name) {
		err = noUser(name)
	}
	return a, err
}

func current(name string, value []byte) (a Account, exists bool, err error) {
	if len(value) == 0 {
		return Account{Name: name}, false, nil
	}
	a, err = decode(name, value)
	return a, !a.Removed, err
}

// change edits one account in one step. edit may be called several times.
func (s Store) change(ctx context.Context, name string, edit func(a *Account, exists bool) error) error {
	return s.replace(ctx, name, func(old []byte) (Account, error) {
		a, exists, err := current(name, old)
		if err == nil {
			err = edit(&a, exists)
		}
		a.pruneDates()
		if a.ID == "" && !a.Removed && !IsGroup(name) {
			a.ID = rand.Text()
		}
		return a, err
	})
}

func (s Store) replace(ctx context.Context, name string, next func(old []byte) (Account, error)) error {
	if err := validName(name); err != nil {
		return err
	}
	var tried []byte
	return s.Registry.Update(ctx, keyOf(name), func(old []byte) ([]byte, error) {
		if tried != nil && bytes.Equal(old, tried) { // only the answer was lost
			return old, nil
		}
		a, err := next(old)
		if err == nil {
			err = a.validate()
		}
		if err != nil {
			return nil, err
		}
		tried, err = json.Marshal(a)
		if len(tried) > registry.MaxValue {
			return nil, refuse(honeyant.Invalid, "%s has too many keys and folders; remove some, or give one folder above them", name)
		}
		return tried, err
	})
}

func refuse(kind honeyant.Kind, format string, args ...any) error {
	return honeyant.E("", kind, "", fmt.Errorf(format, args...))
}

func noUser(name string) error {
	return refuse(honeyant.NotExist, "the colony has no user %s; `honeyant user ls` lists them, and `honeyant user add %[1]s` adds this one", name)
}

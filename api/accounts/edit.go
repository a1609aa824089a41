// Several people may change users at once, and a command may die between two steps. So each change
// is judged against the entry that it replaces, and limits are stored before a folder goes.

package accounts

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// Add makes a user who has these drives. With an empty password, only keys let them in.
func (s Store) Add(ctx context.Context, name, password string, drives ...string) (err error) {
	if err := ValidUser(name); err != nil {
		return err
	}
	var hash string
	if password != "" {
		if hash, err = Hash(password); err != nil {
			return honeyant.E("", honeyant.Invalid, "", err)
		}
	}
	return s.change(ctx, name, func(a *Account, exists bool) error {
		if exists {
			return Taken(name)
		}
		a.Hash = hash
		a.begin(drives)
		return nil
	})
}

// Taken is the error of Add for a name that somebody has.
func Taken(name string) error {
	return refuse(honeyant.Exist, "%s is a user already; for a new password: honeyant user password %[1]s", name)
}

// changeUser is change for somebody who exists and can have a login.
func (s Store) changeUser(ctx context.Context, name string, edit func(*Account) error) error {
	if err := ValidUser(name); err != nil {
		return err
	}
	return s.change(ctx, name, func(a *Account, exists bool) error {
		if !exists {
			return noUser(name)
		}
		return edit(a)
	})
}

// SetPassword replaces a user's password, and ends their invitation.
func (s Store) SetPassword(ctx context.Context, name, password string) error {
	hash, err := Hash(password)
	if err != nil {
		return honeyant.E("", honeyant.Invalid, "", err)
	}
	return s.changeUser(ctx, name, func(a *Account) error {
		a.Hash, a.Invitation = hash, Invitation{}
		return nil
	})
}

// SetAdmin makes a user an administrator of the colony, or an ordinary user again.
func (s Store) SetAdmin(ctx context.Context, name string, admin bool) error {
	return s.changeUser(ctx, name, func(a *Account) error {
		a.Admin = admin
		return nil
	})
}

// Remove takes password, keys and folders from a user, also if the entry is damaged.
func (s Store) Remove(ctx context.Context, name string) error {
	return s.replace(ctx, name, func(old []byte) (Account, error) {
		a, exists, damage := current(name, old)
		if damage == nil && !exists {
			return a, refuse(honeyant.NotExist, "the colony has no user %s; list them with: honeyant user ls", name)
		}
		gone := Account{Name: name, Removed: true, Revoked: true}
		if damage != nil || len(a.Folders) > 0 {
			return gone, s.keepLimits(ctx)
		}
		return gone, nil
	})
}

// AddKey gives a user a key, in place of one with its ID.
func (s Store) AddKey(ctx context.Context, name string, key Key) error {
	return s.changeUser(ctx, name, func(a *Account) error {
		a.Keys = append(slices.DeleteFunc(a.Keys, func(k Key) bool { return k.ID == key.ID }), key)
		return nil
	})
}

// RemoveKey takes a key from a user.
func (s Store) RemoveKey(ctx context.Context, name, id string) error {
	return s.changeUser(ctx, name, func(a *Account) error {
		i := slices.IndexFunc(a.Keys, func(k Key) bool { return k.ID == id })
		if i < 0 {
			return refuse(honeyant.NotExist, "%s has no key %q; list them with: honeyant user ls %[1]s", name, id)
		}
		a.Keys, a.Revoked = slices.Delete(a.Keys, i, i+1), true
		return nil
	})
}

// SetFolder gives a user or a group a folder, or changes the access to it.
func (s Store) SetFolder(ctx context.Context, name string, folder Folder) error {
	return s.ChangeFolders(ctx, name, []Folder{folder}, nil)
}

// ChangeFolders takes folders by their paths and gives others, in one step.
func (s Store) ChangeFolders(ctx context.Context, name string, give []Folder, take []string) error {
	return s.change(ctx, name, func(a *Account, exists bool) error {
		if !exists && !IsGroup(name) {
			return noUser(name)
		}
		had := len(a.Folders)
		a.Folders = slices.DeleteFunc(a.Folders, func(f Folder) bool { return slices.Contains(take, f.Path) })
		taken := len(a.Folders) < had
		a.give(give)
		a.Removed, a.Revoked = false, a.Revoked || taken
		if taken {
			return s.keepLimits(ctx)
		}
		return nil
	})
}

// give dates a folder unless the user could write it already: readers see nothing of the past.
func (a *Account) give(folders []Folder) {
	for _, folder := range folders {
		if !slices.Contains(a.Folders, Folder{Path: folder.Path}) {
			a.FolderDates = withDate(a.FolderDates, folder.Path, time.Now().UTC())
		}
		a.Folders = append(slices.DeleteFunc(a.Folders, func(f Folder) bool { return f.Path == folder.Path }), folder)
	}
}

// RemoveFolder takes a folder from a user or a group. Its files stay.
func (s Store) RemoveFolder(ctx context.Context, name, path string) error {
	return s.change(ctx, name, func(a *Account, _ bool) error {
		i := slices.IndexFunc(a.Folders, func(f Folder) bool { return f.Path == path })
		if i < 0 {
			return refuse(honeyant.NotExist, "%s has no such folder; list them with: honeyant user ls", name)
		}
		a.Folders, a.Revoked = slices.Delete(a.Folders, i, i+1), true
		return s.keepLimits(ctx)
	})
}

func (s Store) keepLimits(ctx context.Context) error {
	return s.Registry.Update(ctx, limitKey, func([]byte) ([]byte, error) { return []byte("true"), nil })
}

// FrontEnds are the ways into a site.
type FrontEnds struct {
	Dav, S3, SFTP bool
	Dirs          []string // that they serve
	Visitor       bool     // the site only asks for a password, and gives no files
}

// Login is what was made for a user. Only now is the password known.
type Login struct {
	Name     string `json:"name"`
	Password string `json:"password,omitempty"`
	Key      *Key   `json:"key,omitempty"`
}

// Invite makes the user, the password and the S3 key that name lacks for the doors, and gives them
// the directories. It does not bring back who was removed: an old script may still name them.
func (s Store) Invite(ctx context.Context, name string, doors FrontEnds) (made Login, err error) {
	if err := ValidUser(name); err != nil {
		return made, err
	}
	if len(doors.Dirs) > 0 {
		if err := s.Convert(ctx); err != nil { // or they would lose their other drives
			return made, err
		}
	}
	err = s.change(ctx, name, func(a *Account, exists bool) (err error) {
		made = Login{Name: name}
		if a.Removed {
			return WasRemoved(name)
		}
		if !exists {
			a.begin(doors.Dirs)
		} else if len(doors.Dirs) > 0 {
			a.admit(doors.Dirs)
		}
		if doors.S3 && !a.HasKey(S3) {
			made.Key = new(NewS3Key(nil, false))
			a.Keys = append(a.Keys, *made.Key)
		}
		if a.Hash == "" && (doors.Dav || doors.Visitor || doors.SFTP && !a.HasKey(SSH)) {
			made.Password = MadePassword()
			a.Hash, err = Hash(made.Password)
		}
		return err
	})
	return made, err
}

// WasRemoved is the error of Invite for a user who was removed.
func WasRemoved(name string) error {
	return refuse(honeyant.Invalid, "%s was removed from the colony; to let them in again: honeyant user add %[1]s", name)
}

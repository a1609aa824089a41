// The first folder limits all users to their folders, so it locks out those who have none. Limit
// prepares for that folder. After each of its steps, every user reaches what they reached before.

package accounts

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

var wholeVolume = Folder{Path: "/"}

// Named returns a user or a group, or the zero Account.
func (all All) Named(name string) Account {
	for _, a := range all.Accounts {
		if a.Name == name {
			return a
		}
	}
	return Account{}
}

// FoldersOf returns the folders that a user or a group was given.
func (all All) FoldersOf(name string) []Folder { return all.Named(name).Folders }

// Open reports whether every user reaches all of their drives, whatever their own folders are.
func (all All) Open() bool {
	return !all.Limited || slices.Contains(all.FoldersOf(Everybody), wholeVolume)
}

// Limit makes later users reach only their folders, and gives present users all that they reach.
// Visitors without a login keep only the folders of Anonymous. After a failure, call it again.
func (s Store) Limit(ctx context.Context) error {
	if err := s.Convert(ctx); err != nil {
		return err
	}
	all, err := s.List(ctx)
	if err != nil || !all.Open() {
		return err
	}
	err = s.change(ctx, Everybody, func(a *Account, _ bool) error { // while they get their own
		a.keep(wholeVolume.Path, all.openSince())
		a.Removed = false
		return nil
	})
	if err != nil {
		return err
	}
	for _, a := range all.Accounts {
		if a.Removed || IsGroup(a.Name) {
			continue
		}
		err := s.changeUser(ctx, a.Name, func(a *Account) error {
			for _, dir := range a.Drives() {
				a.keep(dir, Later(a.DriveDates[dir], all.openSince()))
			}
			return nil
		})
		if err != nil && honeyant.KindOf(err) != honeyant.NotExist { // removed meanwhile
			return err
		}
	}
	return s.RemoveFolder(ctx, Everybody, wholeVolume.Path)
}

// openSince returns since when the colony has been Open, or zero if it always was.
func (all All) openSince() time.Time { return all.Named(Everybody).FolderDates[wholeVolume.Path] }

// keep gives a folder that the user has reached in another way since a date.
func (a *Account) keep(dir string, since time.Time) {
	if !slices.Contains(a.Folders, Folder{Path: dir}) {
		a.give([]Folder{{Path: dir}})
		a.FolderDates[dir] = since
	}
}

// Later returns the later of two dates.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Machines that each had a users file disagree: one still has a removed user, another an older
// password. An import adds what the colony lacks, and never undoes what was decided in the colony.

package accounts

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// Import merges the users of one machine into the colony. The notes say what it left out. To repeat
// it changes nothing.
func (s Store) Import(ctx context.Context, from All) (notes []string, err error) {
	if err := s.Convert(ctx); err != nil {
		return nil, err
	}
	if from.Limited { // first, or its users would reach everything for a moment
		if err := s.keepLimits(ctx); err != nil {
			return nil, err
		}
	}
	for _, theirs := range from.Accounts {
		if err := theirs.validate(); err != nil {
			notes = append(notes, fmt.Sprintf("%s was not imported: %v", theirs.Name, err))
			continue
		}
		var left []string
		err := s.change(ctx, theirs.Name, func(a *Account, exists bool) error {
			left = a.merge(theirs, exists)
			return nil
		})
		if err != nil {
			return notes, err
		}
		notes = append(notes, left...)
	}
	return notes, nil
}

func (a *Account) merge(theirs Account, exists bool) (notes []string) {
	note := func(format string) { notes = append(notes, fmt.Sprintf(format, a.Name)) }
	switch {
	case a.Removed && theirs.Removed:
		return nil
	case a.Removed:
		note("%s was removed from the colony, and stays out. To let them in again: honeyant user add %[1]s")
		return notes
	case !exists:
		*a = theirs
		a.DriveDates, a.FolderDates = maps.Clone(a.DriveDates), maps.Clone(a.FolderDates)
		if a.namesNoDrive() {
			a.setDrives(nil)
		}
		return nil
	case theirs.Removed:
		note("%s was removed on this machine, but is a user of the colony. To remove them there: honeyant user rm %[1]s")
		return notes
	case theirs.Hash == "" || theirs.Hash == a.Hash:
	case a.Hash == "" && a.Revoked:
		note("%s has lost a login in the colony, so this machine's password was not imported. For a new one: honeyant user password %[1]s")
	case a.Hash == "":
		a.Hash = theirs.Hash
	default:
		note("%s has a password in the colony already, and keeps that one.")
	}
	keys := slices.DeleteFunc(slices.Clone(theirs.Keys), func(k Key) bool {
		return slices.ContainsFunc(a.Keys, func(own Key) bool { return own.ID == k.ID })
	})
	folders := slices.DeleteFunc(slices.Clone(theirs.Folders), func(f Folder) bool {
		return slices.ContainsFunc(a.Folders, func(own Folder) bool { return own.Path == f.Path })
	})
	drives := slices.DeleteFunc(theirs.Drives(), func(dir string) bool { return slices.Contains(a.Only, dir) })
	if a.Revoked && len(keys)+len(folders)+len(drives) > 0 {
		note("A key, drive or folder of %s was removed, so those of this machine were not imported. See what is left: honeyant user ls %[1]s")
		return notes
	}
	a.Keys, a.Folders = append(a.Keys, keys...), append(a.Folders, folders...)
	for _, f := range folders {
		a.FolderDates = withDate(a.FolderDates, f.Path, theirs.FolderDates[f.Path])
	}
	for _, dir := range drives {
		a.setDrives(append(a.Drives(), dir))
		a.DriveDates = withDate(a.DriveDates, dir, theirs.DriveDates[dir])
	}
	a.Revoked = a.Revoked || theirs.Revoked
	return notes
}

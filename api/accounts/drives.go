// This file records which drives each user may enter, since all sites share one list of users. A
// drive is identified by its directory, so a reused host name grants nothing.

package accounts

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"
)

// Nowhere stands in Account.Only for no drive, since older releases take an empty list for all
// drives. No door serves that name.
const Nowhere = "/.honeyant/nowhere"

// Drives returns the directories that were given to the user.
func (a Account) Drives() []string {
	return slices.DeleteFunc(slices.Clone(a.Only), func(dir string) bool { return dir == Nowhere })
}

// SetDrives gives a user these directories, and takes all others.
func (s Store) SetDrives(ctx context.Context, name string, dirs []string) error {
	if err := s.Convert(ctx); err != nil { // a drive that they have already keeps its past
		return err
	}
	return s.changeUser(ctx, name, func(a *Account) error {
		a.dismiss(func(dir string) bool { return !slices.Contains(dirs, dir) })
		a.admit(dirs)
		return nil
	})
}

// ForgetDrives takes directories from all users. Call it for those that are new: an earlier
// directory of that path was another drive.
func (s Store) ForgetDrives(ctx context.Context, dirs []string) error {
	all, err := s.List(ctx)
	if err != nil {
		return err
	}
	isNew := func(given string) bool {
		return slices.ContainsFunc(dirs, func(dir string) bool { return given != Nowhere && Overlap(given, dir) == given })
	}
	for _, one := range all.Accounts {
		if !slices.ContainsFunc(one.Only, isNew) {
			continue
		}
		err := s.change(ctx, one.Name, func(a *Account, _ bool) error {
			if slices.ContainsFunc(a.Only, isNew) { // they may have been removed meanwhile
				a.dismiss(isNew)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// admit adds drives, and dates those that are new to the user.
func (a *Account) admit(dirs []string) {
	for _, dir := range dirs {
		if !slices.Contains(a.Only, dir) {
			a.DriveDates = withDate(a.DriveDates, dir, time.Now().UTC())
		}
	}
	a.setDrives(append(a.Drives(), dirs...))
}

func (a *Account) dismiss(match func(dir string) bool) {
	a.Revoked = a.Revoked || slices.ContainsFunc(a.Drives(), match)
	a.setDrives(slices.DeleteFunc(a.Drives(), match))
}

func (a *Account) setDrives(dirs []string) {
	a.Only = slices.Compact(slices.Sorted(slices.Values(dirs)))
	if len(a.Only) == 0 {
		a.Only = []string{Nowhere}
	}
}

func withDate(dates map[string]time.Time, dir string, date time.Time) map[string]time.Time {
	if dates == nil {
		dates = map[string]time.Time{}
	}
	dates[dir] = date
	return dates
}

// pruneDates drops the dates of what was taken away.
func (a *Account) pruneDates() {
	maps.DeleteFunc(a.DriveDates, func(dir string, date time.Time) bool { return date.IsZero() || !slices.Contains(a.Only, dir) })
	maps.DeleteFunc(a.FolderDates, func(dir string, date time.Time) bool {
		return date.IsZero() || !slices.ContainsFunc(a.Folders, func(f Folder) bool { return f.Path == dir })
	})
}

// Overlap returns the inner of two directories, or "" if neither holds the other.
func Overlap(a, b string) string {
	within := func(inner, outer string) bool {
		return strings.HasPrefix(inner+"/", strings.TrimSuffix(outer, "/")+"/")
	}
	switch {
	case within(a, b):
		return a
	case within(b, a):
		return b
	}
	return ""
}

// Reach returns the folders that a user has by logging in.
func (all All) Reach(a Account) []Folder {
	common := Resolve(a.Name, all.FoldersOf(Everybody))
	if !all.Limited {
		common = []Folder{wholeVolume}
	}
	var parts []Folder
	for _, f := range common {
		for _, drive := range a.Drives() {
			part := Folder{Path: Overlap(f.Path, drive), ReadOnly: f.ReadOnly}
			if part.Path != "" && !slices.Contains(parts, part) {
				parts = append(parts, part)
			}
		}
	}
	return append(parts, Resolve(a.Name, a.Folders)...)
}

// Reaches reports whether a user has a folder that overlaps a directory.
func (all All) Reaches(a Account, dir string) bool {
	return slices.ContainsFunc(all.Reach(a), func(f Folder) bool { return Overlap(f.Path, dir) != "" })
}

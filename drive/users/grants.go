// This file records which users have which of a machine's drives, so that a drive added later is
// open to nobody. Recording takes no present drive from anybody.

package users

import (
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
)

// Drives are the doors that take their logins from one file.
type Drives struct {
	Dirs     []string // sorted, each once
	Visitors []string // of the sites' logins, who are not given a first drive
}

// Record writes down the drives of the users for whom the file names none. Later users get the
// drive if there is only one. since is zero for users who have had their drives all along.
func Record(path string, d Drives, since time.Time) error {
	return changeIfNeeded(path, func(all []line) []line {
		m := marksOf(all)
		if len(d.Dirs) == 0 && m.fallback == "" { // its users wait for the first drive
			return all
		}
		for _, name := range m.unmarked {
			dirs := d.Dirs
			if m.fallback != "" {
				dirs = []string{m.fallback}
			} else if !since.IsZero() && slices.Contains(d.Visitors, name) {
				dirs = nil
			}
			all = granted(all, name, dirs, since)
		}
		fallback := accounts.Nowhere
		if len(d.Dirs) == 1 {
			fallback = d.Dirs[0]
		}
		if fallback == m.fallback {
			return all
		}
		all = slices.DeleteFunc(all, func(l line) bool { return strings.HasPrefix(l.text, DefaultMark) })
		return append(all, line{text: DefaultMark + fallback})
	})
}

// Grant adds drives to a user's. Call it before a new user gets a login, who then has no others.
// It leaves a user alone who has every door of a file without records.
func Grant(path, name string, dirs []string) error {
	return changeIfNeeded(path, func(all []line) []line {
		m := marksOf(all)
		isOld := slices.Contains(m.unmarked, name)
		switch {
		case m.fallback == "" && m.only[name] == nil && (isOld || len(dirs) > 0):
			return all
		case isOld:
			all = granted(all, name, m.only[name], time.Time{})
		}
		return granted(all, name, dirs, time.Now())
	})
}

// granted leaves the user with at least one driveMark.
func granted(all []line, name string, dirs []string, since time.Time) []line {
	prefix := driveMark + name + ":"
	for _, dir := range dirs {
		if dir == accounts.Nowhere || slices.ContainsFunc(all, func(l line) bool { return l.text == prefix+dir }) {
			continue
		}
		all = slices.DeleteFunc(all, func(l line) bool { return l.text == prefix+accounts.Nowhere })
		all = dated(append(all, line{text: prefix + dir}), grant{driveGrant, name, dir}, since)
	}
	if slices.ContainsFunc(all, func(l line) bool { return strings.HasPrefix(l.text, prefix) }) {
		return all
	}
	return append(all, line{text: prefix + accounts.Nowhere})
}

// NameAt records that a name was typed in --admin or --login of these sites. See File.IsMeantAt.
func NameAt(path, name string, siteIDs []string) error {
	return changeIfNeeded(path, func(all []line) []line {
		named, reused := marksOf(all).named[name]
		for _, id := range siteIDs {
			if reused && !slices.Contains(named, id) {
				all = append(all, line{text: namedMark + name + ":" + id})
			}
		}
		return all
	})
}

// changeIfNeeded is change, but neither makes nor locks a file that would stay as it is.
func changeIfNeeded(path string, f func([]line) []line) error {
	all, err := read(path)
	if err != nil || slices.EqualFunc(all, f(slices.Clone(all)), func(a, b line) bool { return a.text == b.text }) {
		return err
	}
	return change(path, f)
}

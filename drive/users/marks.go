// This file reads and writes the comments in a users file that hold drives, dates and earlier
// users. A malformed comment grants nothing.

package users

import (
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
)

const (
	// DefaultMark is followed by the drive of the users who have no driveMark. Without it, they
	// have every door that names the file.
	DefaultMark = "# other users only in: "

	driveMark = "# only in: "    // NAME:DIRECTORY
	sinceMark = "# user since: " // NAME:TIME
	dateMark  = "# given: "      // KIND NAME TIME DIRECTORY
	namedMark = "# named at: "   // NAME:SITE, or NAME: alone; see File.IsMeantAt
)

// The kinds of grants.
const (
	driveGrant  = "drive"
	folderGrant = "folder"
)

type grant struct{ kind, user, dir string }

func (g grant) dateLine(date time.Time) string {
	return dateMark + strings.Join([]string{g.kind, g.user, date.UTC().Format(time.RFC3339Nano), g.dir}, " ")
}

func parseDate(text string) (g grant, date time.Time, ok bool) {
	rest, ok := strings.CutPrefix(text, dateMark)
	words := append(strings.SplitN(rest, " ", 4), "", "", "")
	if !ok {
		return g, date, false
	}
	return grant{words[0], words[1], words[3]}, timeOrNow(words[2]), true
}

func timeOrNow(text string) time.Time {
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return time.Now()
	}
	return at
}

// dated replaces the date of a grant. The zero date needs no line.
func dated(all []line, g grant, date time.Time) []line {
	all = slices.DeleteFunc(all, func(l line) bool {
		other, _, ok := parseDate(l.text)
		return ok && other == g
	})
	if date.IsZero() {
		return all
	}
	return append(all, line{text: g.dateLine(date)})
}

func withoutMarks(all []line, name string) []line {
	return slices.DeleteFunc(all, func(l line) bool {
		g, _, isDate := parseDate(l.text)
		return isDate && g.user == name || slices.ContainsFunc([]string{driveMark, sinceMark, namedMark}, func(mark string) bool {
			return strings.HasPrefix(l.text, mark+name+":")
		})
	})
}

type marks struct {
	only     map[string][]string // by name; with the default for the file's other users
	fallback string              // "" without DefaultMark
	unmarked []string            // users without a driveMark
	since    map[string]time.Time
	dates    map[grant]time.Time
	named    map[string][]string
}

func appendMarks(text []byte, a accounts.Account, mount string) []byte {
	add := func(line string) { text = append(text, line+"\n"...) }
	date := func(kind, dir string, at time.Time) {
		if !at.IsZero() {
			add(grant{kind, a.Name, dir}.dateLine(at))
		}
	}
	for _, dir := range a.Drives() {
		local := path.Join(mount, dir)
		if dir == "/" { // also the drives behind a symlink
			local = dir
		}
		add(driveMark + a.Name + ":" + local)
		date(driveGrant, local, a.DriveDates[dir])
	}
	if len(a.Drives()) == 0 && !accounts.IsGroup(a.Name) { // a removed user's session gains nothing
		add(driveMark + a.Name + ":" + accounts.Nowhere)
	}
	for _, f := range a.Folders {
		date(folderGrant, path.Join(mount, f.Path), a.FolderDates[f.Path])
	}
	if !a.Since.IsZero() {
		add(sinceMark + a.Name + ":" + a.Since.Format(time.RFC3339Nano))
	}
	if a.Successor {
		for _, site := range append([]string{""}, a.NamedAt...) {
			add(namedMark + a.Name + ":" + site)
		}
	}
	return text
}

func marksOf(all []line) marks {
	m := marks{only: map[string][]string{}, since: map[string]time.Time{}, dates: map[grant]time.Time{}, named: map[string][]string{}}
	logins := map[string]bool{}
	for _, l := range all {
		logins[l.name], logins[l.key.User] = true, true
		m.read(l.text)
	}
	delete(logins, "")
	m.unmarked = slices.DeleteFunc(slices.Sorted(maps.Keys(logins)), func(name string) bool { return m.only[name] != nil })
	if m.fallback == "" {
		return m
	}
	for _, name := range m.unmarked {
		m.only[name] = []string{m.fallback}
	}
	for name := range m.named {
		if m.only[name] == nil { // removed, but a session may last for a moment
			m.only[name] = []string{accounts.Nowhere}
		}
	}
	return m
}

func (m *marks) read(text string) {
	if !strings.HasPrefix(text, "#") {
		return
	}
	mark, rest, _ := strings.Cut(text, ": ")
	name, value, _ := strings.Cut(rest, ":")
	switch mark + ": " {
	case DefaultMark:
		m.fallback = path.Clean(rest)
	case driveMark:
		m.only[name] = append(m.only[name], path.Clean(value))
	case sinceMark:
		m.since[name] = timeOrNow(value)
	case namedMark:
		m.named[name] = append(m.named[name], value)
	case dateMark:
		g, date, _ := parseDate(text)
		m.dates[g] = date
	}
}

// describe fills in what the marks say of a user or a group.
func (m marks) describe(a *accounts.Account) {
	datesOf := func(kind string, dirs []string) (dates map[string]time.Time) {
		for _, dir := range dirs {
			date, known := m.dates[grant{kind, a.Name, dir}]
			if known && dates == nil {
				dates = map[string]time.Time{}
			}
			if known {
				dates[dir] = date
			}
		}
		return dates
	}
	var folders []string
	for _, f := range a.Folders {
		folders = append(folders, f.Path)
	}
	a.Only, a.Successor = m.only[a.Name], m.named[a.Name] != nil
	a.DriveDates, a.FolderDates = datesOf(driveGrant, a.Only), datesOf(folderGrant, folders)
	a.NamedAt = slices.DeleteFunc(slices.Clone(m.named[a.Name]), func(site string) bool { return site == "" })
}

// clip returns what a user has of a folder. A name that is not in the file was let in by another
// login of the site, and is kept to no drive.
func (m marks) clip(name string, f Folder, resolve func(string) string) (parts []Folder) {
	if f.User != accounts.Everybody || m.only[name] == nil {
		return []Folder{f}
	}
	for _, drive := range m.only[name] {
		part := f
		part.Path = accounts.Overlap(resolve(f.Path), resolve(drive))
		part.Since = accounts.Later(f.Since, m.dates[grant{driveGrant, name, drive}])
		if part.Path != "" && !strings.HasSuffix(drive, accounts.Nowhere) {
			parts = append(parts, part)
		}
	}
	return parts
}

// Since returns when a name became that of its present user, or zero if that is not known.
func (f *File) Since(name string) time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refresh() // Folders reports the error
	return f.marks.since[name]
}

// IsMeantAt reports whether a name among a site's administrators or logins stands for its present
// user. If it had an earlier one, somebody must have named it for that site since.
func (f *File) IsMeantAt(name string, siteIDs []string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refresh() != nil {
		return false
	}
	named, reused := f.marks.named[name]
	return !reused || slices.ContainsFunc(siteIDs, func(id string) bool { return slices.Contains(named, id) })
}

// This file summarises what a deploy changes. Each affected file is counted in one of the lines.

package deploy

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
)

// shownGroups is how many a line has, except in a dry run.
const shownGroups = 8

// Group is a file, or the files in a directory.
type Group struct {
	Path  string `json:"path"` // a directory's ends with a slash
	Files int    `json:"files"`
}

// Summary is what a deploy does to the application's directory.
type Summary struct {
	Added   []Group `json:"added,omitempty"`
	Changed []Group `json:"changed,omitempty"`
	Removed []Group `json:"removed,omitempty"`

	Data      []string `json:"data,omitempty"`      // databases and named data, which stay
	Written   []Group  `json:"written,omitempty"`   // files that stay as the application has written them
	Inherited []Group  `json:"inherited,omitempty"` // files that stay although the directory lacks them

	Settings []string `json:"settings,omitempty"` // local settings, which stay behind
	Litter   []string `json:"litter,omitempty"`   // ignored caches and logs, which do too

	Unsent      []string `json:"unsent,omitempty"`      // untouched databases that stay, although the directory has other ones
	Overwritten []string `json:"overwritten,omitempty"` // databases that were written to, and are replaced on request
	Unknown     []string `json:"unknown,omitempty"`     // paths of --data that exist nowhere
}

func summarize(v *release.Preview, m *manifest.Manifest, replacing bool) Summary {
	changed, written := v.Changed, v.Dropped
	if replacing {
		changed = slices.Concat(changed, v.Conflicts)
	} else {
		written = slices.Concat(written, v.Conflicts)
	}
	var inherited []string
	stays := spec.PathsOf(m.Inherited)
	for _, e := range m.Entries {
		if stays.Covers(e.Path) && !e.IsDir() && !v.Data.Holds(e.Path) {
			inherited = append(inherited, e.Path)
		}
	}
	return Summary{
		Added: grouped(v.Added), Changed: grouped(changed), Removed: grouped(v.Removed),
		Data: v.Data.Sorted(), Written: grouped(written), Inherited: grouped(inherited),
	}
}

// grouped has a Group for each directory at the top, named by the deepest one with all its files.
func grouped(files []string) (groups []Group) {
	byTop := map[string]Group{}
	for _, name := range files {
		top, _, _ := strings.Cut(name, "/")
		g, known := byTop[top]
		if !known {
			g.Path = name
		}
		for known && g.Path != "./" && !(strings.HasSuffix(g.Path, "/") && strings.HasPrefix(name, g.Path)) {
			g.Path = path.Dir(strings.TrimSuffix(g.Path, "/")) + "/"
		}
		g.Files++
		byTop[top] = g
	}
	for _, top := range slices.Sorted(maps.Keys(byTop)) {
		groups = append(groups, byTop[top])
	}
	return groups
}

// Lines returns the summary for people. A whole one leaves no directory out.
func (s *Summary) Lines(whole bool) (lines []string) {
	say := func(format string, names []string) {
		if more := len(names) - shownGroups; more > 1 && !whole {
			names = append(names[:shownGroups:shownGroups], fmt.Sprint("and ", more, " more"))
		}
		if len(names) > 0 {
			lines = append(lines, fmt.Sprintf(format, strings.Join(printable(names), ", ")))
		}
	}
	say("Adds     %s", spelled(s.Added))
	say("Changes  %s", spelled(s.Changed))
	say("Removes  %s", spelled(s.Removed))
	say("Keeps    %s: the application's data", s.Data)
	say("Keeps    %s: written by the application", spelled(s.Written))
	say("Keeps    %s: deployed earlier, and now missing or left out. To delete such a path, add --code PATH.", spelled(s.Inherited))
	say("Skips    %s: local settings. --include PATH sends such a file.", s.Settings)
	if whole {
		say("Skips    %s: caches, logs and other litter that git ignores", s.Litter)
	}
	say("Your copy of %s is not deployed, because a deploy never replaces data. If the application only reads it, add --code PATH.", s.Unsent)
	say("This replaces the live database %s, including what the application has written there. honeyant app rollback brings the replaced database back.", s.Overwritten)
	say("Neither the directory nor the application has %s. The path counts as data anyway; check the spelling of --data.", s.Unknown)
	return lines
}

// printable keeps a name with a line break from passing for a line of the summary.
func printable(names []string) []string {
	names = slices.Clone(names)
	for i, name := range names {
		if strings.ContainsFunc(name, unicode.IsControl) {
			names[i] = strconv.Quote(name)
		}
	}
	return names
}

// spelled puts the largest groups first.
func spelled(groups []Group) (names []string) {
	for _, g := range slices.SortedStableFunc(slices.Values(groups), func(a, b Group) int { return b.Files - a.Files }) {
		if g.Files > 1 {
			g.Path += " (" + countFiles(g.Files) + ")"
		}
		names = append(names, g.Path)
	}
	return names
}

// This file finds the private folders that a link to a parent directory must hide. A folder that is
// made for each user is private under any name, even that of a removed user.

package accounts

import (
	"path"
	"slices"
	"strings"
)

// Privacy knows which folders are private: those made for each user, and those given to users by
// name.
type Privacy struct {
	private []string // may have EachUser
	common  []string
}

// Privacy returns that of the colony's folders.
func (all All) Privacy() *Privacy {
	p := &Privacy{}
	for _, a := range all.Accounts {
		for _, f := range a.Folders {
			p.Add(a.Name, f)
		}
	}
	return p
}

// Add notes a folder that is given to a user, to Everybody or to Anonymous.
func (p *Privacy) Add(name string, f Folder) {
	isGroup := name == Everybody || name == Anonymous
	switch forEach := strings.Contains(f.Path, EachUser); {
	case isGroup && forEach:
		p.private = append(p.private, f.Path)
	case isGroup:
		p.common = append(p.common, f.Path)
	default:
		p.private = append(p.private, strings.ReplaceAll(f.Path, EachUser, name))
	}
}

// Share makes a folder count as common.
func (p *Privacy) Share(dir string) { p.common = append(p.common, dir) }

// Is reports whether a path is a private folder itself.
func (p *Privacy) Is(dir string) bool {
	return !slices.Contains(p.common, dir) && slices.ContainsFunc(p.private, func(pattern string) bool { return fits(pattern, dir) })
}

// Around returns the innermost private folder that is or holds a path, or "".
func (p *Privacy) Around(name string) string {
	for ; len(name) > 1 && !slices.Contains(p.common, name); name = path.Dir(name) {
		if p.Is(name) {
			return name
		}
	}
	return ""
}

// PrivateBelow returns the private folders that a link to a directory leaves out. maker may be "".
func (all All) PrivateBelow(dir, maker string) (dirs []string) {
	p := all.Privacy()
	reached := []Folder{{Path: "/"}}
	if maker != "" {
		reached = Resolve(maker, slices.Concat(all.FoldersOf(maker), all.FoldersOf(Everybody)))
	}
	for _, own := range reached {
		p.Share(own.Path)
	}
	for _, f := range p.private {
		holds := func(top Folder) bool {
			return f != top.Path && strings.HasPrefix(f, strings.TrimSuffix(top.Path, "/")+"/")
		}
		if holds(Folder{Path: dir}) && slices.ContainsFunc(reached, holds) && !slices.Contains(p.common, f) {
			dirs = append(dirs, f)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// Enters reports whether a move leads into a private folder from outside.
func (p *Privacy) Enters(from, to string) bool {
	dir := p.Around(to)
	return dir != "" && !strings.HasPrefix(from+"/", dir+"/")
}

// fits reports whether a path is what some user's name makes of a pattern.
func fits(pattern, dir string) bool {
	if !strings.Contains(pattern, EachUser) {
		return pattern == dir
	}
	return slices.EqualFunc(strings.Split(pattern, "/"), strings.Split(dir, "/"), func(want, name string) bool {
		parts := strings.Split(want, EachUser)
		if len(parts) == 1 {
			return want == name
		}
		rest, begins := strings.CutPrefix(name, parts[0])
		return begins && strings.HasSuffix(rest, parts[len(parts)-1])
	})
}

package accounts

import (
	"slices"
	"strings"
)

// FoldersBelow returns the users' folders that a link to a directory would show. Of a user's link,
// it returns those that lie below one of the user's own. user is "" for any other link.
func FoldersBelow(all All, linked, user string) (dirs []string) {
	below := func(dir, top string) bool {
		return dir != top && strings.HasPrefix(dir, strings.TrimSuffix(top, "/")+"/")
	}
	reached := []Folder{{Path: "/"}}
	if user != "" {
		reached = Resolve(user, slices.Concat(all.FoldersOf(user), all.FoldersOf(Everybody), all.FoldersOf(Anonymous)))
	}
	shown := func(dir string) bool {
		return below(dir, linked) && slices.ContainsFunc(reached, func(f Folder) bool { return below(dir, f.Path) })
	}
	for _, a := range all.Accounts {
		for _, f := range Resolve(a.Name, a.Folders) {
			if a.Name != Anonymous && shown(f.Path) {
				dirs = append(dirs, f.Path)
			}
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

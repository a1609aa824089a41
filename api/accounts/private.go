// This file checks that a new user's name opens nobody else's files. A folder with EachUser gives a
// user whichever directory has their name, and that may be a removed user's.

package accounts

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
)

// IsPrivate reports whether the folder is another directory for each user.
func (f Folder) IsPrivate() bool { return strings.Contains(f.Path, EachUser) }

// Resolve returns the directories that folders are for one user.
func Resolve(name string, folders []Folder) (resolved []Folder) {
	hasDir := name != "." && name != ".." && !strings.Contains(name, "/")
	for _, f := range folders {
		if IsGroup(name) || !f.IsPrivate() {
			resolved = append(resolved, f)
		} else if hasDir {
			resolved = append(resolved, Folder{Path: strings.ReplaceAll(f.Path, EachUser, name), ReadOnly: f.ReadOnly})
		}
	}
	return resolved
}

// PrivateFolders returns the directories that a user has by their name, from the folders of
// Everybody and from more.
func (all All) PrivateFolders(name string, more ...Folder) []Folder {
	folders := slices.Concat(all.FoldersOf(Everybody), more)
	return Resolve(name, slices.DeleteFunc(folders, func(f Folder) bool { return !f.IsPrivate() }))
}

// CheckCase refuses a new name that people, and the clients of Windows and macOS, would take for
// another.
func (all All) CheckCase(name string) error {
	for _, a := range slices.Concat(all.Accounts, []Account{{Name: Everybody}, {Name: Anonymous}}) {
		if !a.Removed && a.Name != name && NameKey(a.Name) == NameKey(name) {
			return refuse(honeyant.Exist, "the name %s differs from %s only in case or encoding; write %[2]s if you mean that one, or choose another name", name, a.Name)
		}
	}
	return nil
}

// CheckUnused refuses a new user whose private folders, with those in more, are in use already.
// mount is where this machine has the volume's root, or "". word is the name as a shell needs it.
func (all All) CheckUnused(name, word, mount string, more ...Folder) error {
	for _, f := range all.PrivateFolders(name, more...) {
		use := all.givenAt(f.Path)
		if use == "" {
			use = contentAt(mount, f.Path)
		}
		if use != "" {
			return refuse(honeyant.Exist, "the user %s would get %s, which %s. Choose another name, or give it to them with: honeyant user add %s --reuse-folder",
				name, path.Join(mount, f.Path), use, word)
		}
	}
	return nil
}

// givenAt says who has a folder at or below dir, or returns "".
func (all All) givenAt(dir string) string {
	for _, a := range all.Accounts {
		for _, f := range Resolve(a.Name, a.Folders) {
			if f.Path == dir {
				return "is a folder of " + a.Name
			}
			if strings.HasPrefix(f.Path, dir+"/") {
				return "holds a folder of " + a.Name
			}
		}
	}
	return ""
}

// contentAt returns "" if dir is missing or empty.
func contentAt(mount, dir string) string {
	if mount == "" {
		return "may have files (this machine has no mount of the colony to look at)"
	}
	local := path.Join(mount, dir)
	SendDeletions(mount, local)
	info, err := os.Lstat(local)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return ""
	case err == nil && !info.IsDir():
		return "is a file or a symlink"
	case err == nil:
		err = readOneName(local)
	}
	switch {
	case err == nil:
		return "has files already"
	case errors.Is(err, io.EOF):
		return ""
	}
	return fmt.Sprintf("may have files (%v)", err)
}

// SendDeletions brings this machine's last deletions in a directory to the leader. That dates them
// when they arrive, and they must be older than a new user or grant.
func SendDeletions(mount, dir string) {
	for ; len(dir) >= len(mount) && len(dir) > 1; dir = path.Dir(dir) {
		f, err := os.Open(dir + "/.")
		if err == nil {
			_ = f.Sync() // without a leader, no user is added either
			f.Close()
		}
	}
}

func readOneName(dir string) error {
	f, err := os.Open(dir + "/.") // never waits for a pipe that has taken the name
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.Readdirnames(1)
	return err
}

package users

import (
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
)

// The words of the lines "NAME writes:DIRECTORY" and "NAME reads:DIRECTORY".
const (
	writes = "writes"
	reads  = "reads"
	// noFolder keeps the limits on when the last folder is removed.
	noFolder = accounts.Everybody + " " + reads + ":nothing"
)

// Folder is a directory that a user may reach. Once a file has one, its users reach nothing else.
type Folder struct {
	User     string `json:"user"`
	Path     string `json:"path"` // on this machine
	ReadOnly bool   `json:"read_only,omitempty"`
	Private  bool   `json:"-"` // Path had EachUser in it
	Whole    bool   `json:"-"` // it is a drive, and the file has no folders

	Since time.Time `json:"-"` // when it was given; zero if that is not known
}

// Validate refuses what the file cannot hold.
func (f Folder) Validate() error { return accounts.ValidFolder(f.User, f.Path) }

func (f Folder) line() line {
	kind := writes
	if f.ReadOnly {
		kind = reads
	}
	return line{text: f.User + " " + kind + ":" + f.Path, folder: f, limits: true}
}

// SetFolder gives a user a folder in the file at path.
func SetFolder(path string, f Folder) error {
	if err := f.Validate(); err != nil {
		return err
	}
	return change(path, func(all []line) []line {
		if !slices.ContainsFunc(all, func(l line) bool { return l.folder == Folder{User: f.User, Path: f.Path} }) {
			all = dated(all, grant{folderGrant, f.User, f.Path}, f.Since)
		}
		return append(slices.DeleteFunc(all, func(l line) bool { return l.text == noFolder || l.folder.User == f.User && l.folder.Path == f.Path }), f.line())
	})
}

// RemoveFolder takes a folder from a user, and reports whether it was there. Its files stay.
func RemoveFolder(path, name, dir string) (was bool, err error) {
	return remove(path, func(l line) bool { return dir != "" && l.folder.User == name && l.folder.Path == dir })
}

// Folders lists the folders in the file at path. limited is false if everybody reaches everything.
func Folders(path string) (folders []Folder, limited bool, err error) {
	all, err := read(path)
	return foldersOf(all), hasLimits(all), err
}

func foldersOf(all []line) []Folder {
	folders := []Folder{}
	for _, l := range all {
		if l.folder.Path != "" {
			folders = append(folders, l.folder)
		}
	}
	return folders
}

func hasLimits(all []line) bool {
	return slices.ContainsFunc(all, func(l line) bool { return l.limits })
}

// Folders returns those of a user, or of a visitor without a login if name is "". limited is false
// if everybody reaches everything.
func (f *File) Folders(name string) (folders []Folder, limited bool, err error) {
	return f.FoldersAt(name, func(dir string) string { return dir })
}

// FoldersAt is Folders for a door that knows the real path of a drive whose name is a symlink.
func (f *File) FoldersAt(name string, resolve func(dir string) string) (folders []Folder, limited bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.refresh(); err != nil {
		return nil, true, err
	}
	if !f.limited && len(f.marks.only[name]) > 0 {
		return f.marks.clip(name, Folder{User: accounts.Everybody, Path: "/", Whole: true}, resolve), true, nil
	}
	// Another login of the site can give any name.
	isPart := name != "." && name != ".." && !strings.Contains(name, "/")
	for _, folder := range f.folders {
		folder.Private = strings.Contains(folder.Path, accounts.EachUser)
		if folder.User == accounts.Anonymous || name != "" && (folder.User == name || folder.User == accounts.Everybody) && (isPart || !folder.Private) {
			folder.Since = f.marks.dates[grant{folderGrant, folder.User, folder.Path}]
			folder.Path = strings.ReplaceAll(folder.Path, accounts.EachUser, name)
			folders = append(folders, f.marks.clip(name, folder, resolve)...)
		}
	}
	return folders, f.limited, nil
}

// AllFolders returns everybody's, as they were when the file could last be read.
func (f *File) AllFolders() []Folder {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refresh() // the doors with logins report the error
	return slices.Clone(f.folders)
}

// KeepsFolders returns a function that reports whether name may still reach all that it may now.
// Whoever keeps all of a door's directory has lost nothing there, as when drives are recorded.
func (f *File) KeepsFolders(name, door string) func() bool {
	had, wasLimited, _ := f.Folders(name)
	return func() bool {
		has, limited, err := f.Folders(name)
		lost := slices.ContainsFunc(had, func(old Folder) bool {
			return !slices.ContainsFunc(has, func(now Folder) bool { return now.Path == old.Path && (old.ReadOnly || !now.ReadOnly) })
		})
		hasDoor := slices.ContainsFunc(has, func(now Folder) bool { return !now.ReadOnly && now.Path == door })
		return err == nil && (!limited || hasDoor || wasLimited && !lost)
	}
}

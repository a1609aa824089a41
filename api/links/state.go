// A visitor must not learn why a link has ended, but its maker wants to. A state is only for lists:
// gateways judge each request themselves, by the rules of the drive.

package links

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api/accounts"
)

// State says whether a link works, or why not.
type State string

// The states.
const (
	Working  State = "working"
	Gone     State = "gone"
	Replaced State = "replaced"
	NoUser   State = "no-user"
	NoRight  State = "no-right"
	Off      State = "off"
	NoDrive  State = "no-drive" // States does not look for that
	Private  State = "private"
	Served   State = "served" // nor for that
	Unknown  State = "unknown"
)

// Text explains the state in English.
func (s State) Text() string {
	switch s {
	case Gone:
		return "ended: deleted or moved"
	case Replaced:
		return "ended: another file has the name"
	case NoUser:
		return "ended: its maker was removed"
	case NoRight:
		return "ended: its maker has lost the folder"
	case Off:
		return "ended: links are turned off for its maker"
	case NoDrive:
		return "ended: its drive was removed"
	case Private:
		return "ended: it was moved into a private folder"
	case Served:
		return "ended: a site publishes its folder"
	case Unknown:
		return "its file cannot be checked from here"
	}
	return string(s)
}

// States returns the state of each link. mount is where this machine has the volume, or "".
func (s Store) States(ctx context.Context, mount string, list []Link) ([]State, error) {
	users, err := accounts.Store(s).List(ctx)
	if err != nil {
		return nil, err
	}
	states, privacy := make([]State, len(list)), users.Privacy()
	for i, l := range list {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		states[i] = l.makerState(users)
		if states[i] == Working && l.HasEntered(privacy) {
			states[i] = Private
		}
		if states[i] == Working {
			states[i] = l.fileState(mount)
		}
	}
	return states, nil
}

func accountOf(users accounts.All, name string) accounts.Account {
	for _, a := range users.Accounts {
		if a.Name == name {
			return a
		}
	}
	return accounts.Account{}
}

func (l Link) makerState(users accounts.All) State {
	switch {
	case l.User == "":
		return Working
	case accounts.IsGroup(l.User) || !l.MadeBy(accountOf(users, l.User)):
		return NoUser
	case accountOf(users, l.User).NoLinks:
		return Off
	}
	for _, f := range append(users.Reach(accountOf(users, l.User)), users.FoldersOf(accounts.Anonymous)...) {
		inside := within(l.Path, f.Path) && (l.Kind != Collect || !f.ReadOnly)
		if inside || l.Kind == Folder && within(f.Path, l.Path) {
			return Working
		}
	}
	return NoRight
}

func (l Link) fileState(mount string) State {
	top, err := filepath.EvalSymlinks(mount)
	if mount == "" || err != nil {
		return Unknown
	}
	drive, err := filepath.EvalSymlinks(path.Join(top, l.Drive))
	if err == nil && !within(path.Join(top, l.Path), drive) || strings.Contains(l.Path, "/.honeyant") {
		return Gone // its folder has left the drive, or lies in the page's own trash
	}
	same, err := l.isAt(path.Join(top, l.Path))
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return Gone
	case err != nil:
		return Unknown
	case !same:
		return Replaced
	}
	return Working
}

func (l Link) isAt(name string) (bool, error) {
	resolved, err := filepath.EvalSymlinks(name)
	if err != nil || resolved != name {
		return false, err
	}
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return false, err
	}
	defer f.Close()
	folder, err := os.Stat(path.Dir(name))
	if err != nil {
		return false, err
	}
	return l.IsOf(f, folder)
}

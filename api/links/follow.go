// This file finds a link's file after it has been moved. The leader only says where to look: what
// is found must still have the link's identity, and be within its maker's rights.

package links

import (
	"context"
	"fmt"
	"os"
	"path"
	"syscall"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/accounts"
)

// anchor ties a new link to its folder.
func anchor(l *Link, shared *os.File) (err error) {
	dir := shared
	if l.Kind == File {
		dir, err = openFolderOf(shared)
		if err != nil {
			return err
		}
		defer dir.Close()
	}
	info, err := dir.Stat()
	if err != nil {
		return err
	}
	l.Dir = inodeOf(info)
	_ = dir.Sync() // so that the leader knows of a move just before; else it does within a second
	return nil
}

// openFolderOf makes sure that nobody has put another folder in its place meanwhile.
func openFolderOf(f *os.File) (*os.File, error) {
	root, err := os.OpenRoot(path.Dir(f.Name()) + "/") // with the slash, it waits for no pipe
	if err != nil {
		return nil, err
	}
	defer root.Close()
	opened, err := f.Stat()
	if err != nil {
		return nil, err
	}
	named, err := root.Lstat(path.Base(f.Name()))
	if err != nil || !os.SameFile(opened, named) {
		return nil, refuse(honeyant.Conflict, "somebody has just saved or moved the file; try again")
	}
	return root.OpenFile(".", os.O_RDONLY|syscall.O_DIRECTORY, 0)
}

// HasEntered reports whether the link's folder was moved into a private one, where it pauses.
func (l Link) HasEntered(p *accounts.Privacy) bool {
	return l.MovedFrom != "" && p.Enters(l.MovedFrom, l.Path)
}

// follow corrects the paths of the links whose folders have moved.
func (s Store) follow(ctx context.Context, list []Link) error {
	var anchored []*Link
	var dirs []uint64
	for i, l := range list {
		if l.Dir != 0 {
			anchored = append(anchored, &list[i])
			dirs = append(dirs, l.Dir)
		}
	}
	if len(dirs) == 0 {
		return nil
	}
	var paths [][]byte
	if err := api.DirPathsMethod.Call(ctx, s.Registry.Call, dirs, &paths); err != nil {
		return err
	}
	if len(paths) != len(dirs) {
		return fmt.Errorf("the leader has named %d of %d folders", len(paths), len(dirs))
	}
	for i, l := range anchored {
		first := l.Path
		switch dir := string(paths[i]); {
		case dir == "":
		case l.Kind == File:
			l.Path = path.Join(dir, path.Base(l.Path))
		default:
			l.Path = dir
		}
		if l.Path != first {
			l.MovedFrom = first
		}
	}
	return nil
}

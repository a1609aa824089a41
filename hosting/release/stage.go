// This file copies new files to a staging directory, from which they can be renamed into place. The
// notes alone decide where each is staged.

package release

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api/spec"
)

func pathsOf(entries []entry) []string {
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Path
	}
	return names
}

// topmost returns the puts that need a rename. A new directory moves with all that is in it.
func topmost(puts []entry) []string {
	dirs := spec.Paths{}
	for _, e := range puts {
		if e.IsDir() {
			dirs[e.Path] = true
		}
	}
	return slices.DeleteFunc(pathsOf(puts), func(name string) bool { return dirs[path.Dir(name)] })
}

// stage makes dir, and returns once the entries are durable in it. So is the work of finish, which
// may be nil.
func (t *Tree) stage(ctx context.Context, dir string, n *notes, entries []entry, finish func(staging *os.Root) error) error {
	if err := t.Dir.Mkdir(dir, 0o700); err != nil {
		return err
	}
	staging, err := t.openClosed(dir)
	if err != nil {
		return err
	}
	defer staging.Close()
	byPlace, shelf := map[string]*entry{}, &entry{Mode: 0o700}
	var dirs, files []string
	for _, name := range topmost(entries) {
		if at := n.shelf(name); at != "" && byPlace[at] == nil {
			byPlace[at], dirs = shelf, append(dirs, at)
		}
	}
	for i, e := range entries {
		at := n.place(e.Path)
		byPlace[at] = &entries[i]
		if e.IsDir() {
			dirs = append(dirs, at)
		} else {
			files = append(files, at)
		}
	}
	defer t.Store.contents.Close()
	inStore := func(a, b string) int { return strings.Compare(byPlace[a].Path, byPlace[b].Path) }
	return Durably(t.Dir, func() error {
		for _, places := range append(byDepth(dirs), files) {
			err := t.changeRuns(ctx, runsOf(places, inStore), func(run []string) error { return t.stageRun(ctx, staging, run, byPlace) })
			if err != nil {
				return err
			}
		}
		if finish == nil {
			return nil
		}
		return finish(staging)
	})
}

func (t *Tree) stageRun(ctx context.Context, staging *os.Root, run []string, byPlace map[string]*entry) error {
	parent, err := holdDir(staging, path.Dir(run[0]))
	if err != nil {
		return err
	}
	defer parent.close()
	for _, at := range run {
		if err := t.make(ctx, *byPlace[at], parent, path.Base(at)); err != nil {
			return err
		}
	}
	return nil
}

var errNotClosed = errors.New("the application has replaced it; deploy again")

// openClosed returns a directory that the application cannot enter, whatever it does to the name.
// So the application gets hold of nothing in there while that is still root's.
func (t *Tree) openClosed(name string) (*os.Root, error) {
	named, err := t.Dir.Lstat(name)
	if err != nil {
		return nil, err
	}
	if !named.IsDir() {
		return nil, fmt.Errorf("%s: %w", name, errNotClosed)
	}
	dir, err := openDir(t.Dir, name)
	if err != nil {
		return nil, err
	}
	info, err := dir.Stat(".")
	if err == nil && (int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() || info.Mode()&0o077 != 0) {
		err = fmt.Errorf("%s: %w", name, errNotClosed)
	}
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

// link gives the symlink to the application, since the gateway trusts those of root.
func (t *Tree) link(in heldDir, target, name string) error {
	if err := in.symlink(target, name); err != nil || t.UID == 0 {
		return err
	}
	return in.lchown(name, int(t.UID))
}

func (t *Tree) mkdir(in heldDir, name string, mode fs.FileMode) error {
	if err := in.mkdir(name, mode); err != nil {
		return err
	}
	d, err := in.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	return errors.Join(t.give(d, mode), d.Close())
}

// give goes by the descriptor: the application could put another's file at the name.
func (t *Tree) give(f *os.File, mode fs.FileMode) error {
	info, err := f.Stat()
	if err == nil && t.UID != 0 && !belongsTo(info, t.UID) {
		err = f.Chown(int(t.UID), int(t.UID))
	}
	if err != nil || info.Mode()&^fs.ModeDir == mode {
		return err
	}
	return f.Chmod(mode) // whatever the umask
}

func belongsTo(info fs.FileInfo, id uint32) bool {
	st := info.Sys().(*syscall.Stat_t)
	return st.Uid == id && st.Gid == id
}

func (t *Tree) create(in heldDir, name string, mode fs.FileMode, fill func(*os.File) error) error {
	f, err := in.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	return errors.Join(t.give(f, mode), fill(f), f.Close())
}

func (t *Tree) make(ctx context.Context, e entry, in heldDir, to string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if e.IsDir() {
		return t.mkdir(in, to, e.Mode)
	}
	if e.Target != "" {
		return t.link(in, e.Target, to)
	}
	from, err := t.Store.Open(e.Sum)
	if err != nil {
		return fmt.Errorf("the release lacks %s; deploy again: %w", e.Path, err)
	}
	defer from.Close()
	return t.create(in, to, e.Mode, func(f *os.File) error {
		if e.Size <= largeFile { // a clone would cost a round trip
			return verify(e, io.TeeReader(io.LimitReader(from, e.Size), f))
		}
		size, err := io.Copy(f, from)
		if err == nil && size != e.Size {
			return fmt.Errorf("the release has only a part of %s; deploy again", e.Path)
		}
		return err
	})
}

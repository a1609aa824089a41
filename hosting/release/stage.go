// A rename is quick and whole, and a copy is neither. So new files are first copied to a place
// where the application does not look.
//
// Invariant: the list of entries alone decides where each one is staged.

package release

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// move is a rename out of the staging directory. A new directory moves with all that is in it.
type move struct{ from, to string }

// layOut returns the place of each entry below dir, and the renames that bring them out of it.
func layOut(dir string, puts []entry) (places []string, moves []move) {
	staged := map[string]string{} // the new directories
	for _, e := range puts {
		parent, inside := staged[path.Dir(e.Path)]
		at := path.Join(parent, path.Base(e.Path))
		if !inside {
			at = fmt.Sprint(dir, "/", len(moves))
			moves = append(moves, move{at, e.Path})
		}
		if e.IsDir() {
			staged[e.Path] = at
		}
		places = append(places, at)
	}
	return places, moves
}

// stage makes dir, and returns once the entries are durable in it.
func (t *Tree) stage(ctx context.Context, dir string, puts []entry) error {
	closed, err := t.makeClosed(dir)
	if err != nil {
		return err
	}
	defer closed.Close()
	inside := &Tree{Dir: closed, Store: t.Store, UID: t.UID}
	places, _ := layOut(".", puts)
	return Durably(t.Dir, func() error {
		copies, ctx := errgroup.WithContext(ctx)
		copies.SetLimit(workers)
		for i, e := range puts {
			if !e.IsDir() {
				copies.Go(func() error { return inside.copy(ctx, e, places[i]) })
				continue
			}
			if err := inside.mkdir(places[i], e.Mode); err != nil {
				return errors.Join(err, copies.Wait())
			}
		}
		return copies.Wait()
	})
}

// makeClosed returns a new directory that the application cannot enter, whatever it does to the
// name. So the application gets hold of nothing in there while that is still root's.
func (t *Tree) makeClosed(name string) (*os.Root, error) {
	if err := t.Dir.Mkdir(name, 0o700); err != nil {
		return nil, err
	}
	dir, err := t.Dir.OpenRoot(name)
	if err != nil {
		return nil, err
	}
	info, err := dir.Stat(".")
	if err == nil && (int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() || info.Mode()&0o077 != 0) {
		err = fmt.Errorf("the application has replaced %s; deploy again", name)
	}
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

// link gives the symlink to the application, since the gateway trusts those of root.
func (t *Tree) link(target, name string) error {
	if err := t.Dir.Symlink(target, name); err != nil || t.UID == 0 {
		return err
	}
	return t.Dir.Lchown(name, int(t.UID), int(t.UID))
}

func (t *Tree) mkdir(name string, mode fs.FileMode) error {
	if err := t.Dir.Mkdir(name, mode); err != nil {
		return err
	}
	d, err := t.Dir.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	return errors.Join(t.give(d, mode), d.Close())
}

// give goes by the descriptor: the application could put another's file at the name.
func (t *Tree) give(f *os.File, mode fs.FileMode) error {
	if t.UID != 0 {
		if err := f.Chown(int(t.UID), int(t.UID)); err != nil {
			return err
		}
	}
	return f.Chmod(mode) // whatever the umask
}

func (t *Tree) create(name string, mode fs.FileMode, fill func(*os.File) error) error {
	f, err := t.Dir.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	return errors.Join(t.give(f, mode), fill(f), f.Close())
}

func (t *Tree) copy(ctx context.Context, e entry, to string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if e.Target != "" {
		return t.link(e.Target, to)
	}
	from, err := t.Store.Open(e.Sum)
	if err != nil {
		return fmt.Errorf("the release lacks %s; deploy again: %w", e.Path, err)
	}
	defer from.Close()
	return t.create(to, e.Mode, func(f *os.File) error {
		if e.Size <= largeFile { // a clone would cost a round trip
			return verify(e, io.TeeReader(from, f))
		}
		size, err := io.Copy(f, from)
		if err == nil && size != e.Size {
			return fmt.Errorf("the release has only a part of %s; deploy again", e.Path)
		}
		return err
	})
}

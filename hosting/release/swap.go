// This file removes and renames files while requests wait. Each path is checked again just before,
// since a job may have written there after the plan was made.

package release

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
)

// swap carries a plan out whose files are staged.
func (t *Tree) swap(ctx context.Context, p *plan, n *notes) error {
	staging, err := t.openClosed(stagingDir)
	if err != nil {
		return err
	}
	defer staging.Close()
	for _, names := range slices.Backward(byDepth(p.removes)) {
		err := t.changeHeld(ctx, names, func(run []string) { hold(t.Dir, run) }, func(run []string) error { return t.remove(p, run) })
		if err != nil {
			return err
		}
	}
	var shelves sync.Map
	holdBoth := func(run []string) {
		hold(t.Dir, run)
		for _, name := range run {
			if _, isHeld := shelves.LoadOrStore(n.shelf(name), nil); !isHeld {
				hold(staging, []string{n.place(name)})
			}
		}
	}
	var beyond []string
	err = t.changeHeld(ctx, topmost(p.puts), holdBoth, func(run []string) error {
		taken, more, err := t.move(p, staging, n, run)
		p.kept, beyond = append(p.kept, taken...), append(beyond, more...)
		return err
	})
	for i := 0; i < len(beyond) && err == nil; i++ {
		var moved bool
		if moved, err = t.detour(ctx, p, beyond[i]); !moved {
			p.kept = append(p.kept, beyond[i])
		}
	}
	p.kept = slices.Compact(slices.Sorted(slices.Values(p.kept)))
	return err
}

// hold has the mount take the leases for a run. It leaves failures to the run's changes.
func hold(root *os.Root, run []string) {
	if dir, err := holdDir(root, path.Dir(run[0])); err == nil {
		door.Hold(dir.file, path.Base(run[0]), path.Base(run[len(run)-1]))
		dir.close()
	}
}

func (t *Tree) remove(p *plan, run []string) error {
	dir, err := holdDir(t.Dir, path.Dir(run[0]))
	if isAbsent(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.close()
	for _, name := range run {
		free, err := t.mayReplace(p, dir, name)
		if free {
			err = dir.remove(path.Base(name))
		}
		if err != nil && !errors.Is(err, syscall.ENOTEMPTY) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// move renames a run into place. It returns the paths at which the application has something, and
// those that lie behind a border.
func (t *Tree) move(p *plan, staging *os.Root, n *notes, run []string) (taken, beyond []string, _ error) {
	dir, err := holdDir(t.Dir, path.Dir(run[0]))
	if errors.Is(err, syscall.ENOTDIR) {
		return run, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	defer dir.close()
	shelves := map[string]heldDir{}
	for _, name := range run {
		shelf, staged := path.Split(n.place(name))
		from, isOpen := shelves[shelf]
		if !isOpen {
			if from, err = holdDir(staging, path.Clean(shelf)); err != nil {
				return nil, nil, err
			}
			defer from.close()
			shelves[shelf] = from
		}
		var flags uint
		if want, _ := p.want(name); want.IsDir() { // it would replace an empty one
			flags = unix.RENAME_NOREPLACE
		}
		free, err := t.mayReplace(p, dir, name)
		if free {
			err = dir.bring(from, staged, path.Base(name), flags)
		}
		switch {
		case errors.Is(err, syscall.EXDEV):
			beyond = append(beyond, name)
		case errors.Is(err, fs.ErrExist), errors.Is(err, syscall.EISDIR), errors.Is(err, syscall.ENOTDIR), err == nil && !free:
			taken = append(taken, name)
		case err != nil:
			return nil, nil, err
		}
	}
	return taken, beyond, nil
}

// mayReplace takes the open directory of the path.
func (t *Tree) mayReplace(p *plan, dir heldDir, name string) (bool, error) {
	if t.step != nil {
		if err := t.step(); err != nil {
			return false, err
		}
	}
	if taken, err := p.isTaken(name); taken || err != nil {
		return false, err
	}
	found, _, err := p.lookAt(dir, path.Base(name), name)
	return err == nil && (found == nil || p.explains(found)), err
}

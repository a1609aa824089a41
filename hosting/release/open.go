// This file opens an application's directory and store without following a symlink that a client
// could have planted.

package release

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
)

// Open returns the Tree of an application on a mount. uid is that of its definition.
func Open(mount, app string, uid uint32) (_ *Tree, err error) {
	t := &Tree{UID: uid, Digests: &Digests{}}
	t.Dir, err = openBelow(mount, spec.AppDir(app))
	if err != nil {
		return nil, err
	}
	store, err := openBelow(mount, spec.StoreDir(app))
	if err != nil {
		return nil, errors.Join(err, t.Dir.Close())
	}
	t.Store = storeAt(store)
	return t, nil
}

// Close closes both directories.
func (t *Tree) Close() error { return errors.Join(t.Dir.Close(), t.Store.Close()) }

func openBelow(mount, dir string) (*os.Root, error) {
	at, err := os.OpenRoot(mount)
	for name := range strings.SplitSeq(dir[1:], "/") {
		if err != nil {
			break
		}
		parent := at
		at, err = openChild(parent, name)
		_ = parent.Close() // it was only opened
	}
	return at, err
}

func openChild(parent *os.Root, name string) (*os.Root, error) {
	named, err := parent.Lstat(name)
	if err != nil {
		return nil, fmt.Errorf("in %s: %w", parent.Name(), err)
	}
	child, err := parent.OpenRoot(name)
	if err != nil {
		return nil, err
	}
	opened, err := child.Stat(".")
	if err == nil && !os.SameFile(named, opened) {
		err = fmt.Errorf("%s is a symbolic link, not a directory; remove it", child.Name())
	}
	if err != nil {
		return nil, errors.Join(err, child.Close())
	}
	return child, nil
}

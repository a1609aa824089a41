// This file writes a release to a machine's own disk, for a copy to run from. Nothing is synced, so
// the caller must not trust the result after a boot.

package release

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant/api/manifest"
)

// unpackers is how many files are read from the colony at once.
const unpackers = 8

// Unpacked is a release in a local directory.
type Unpacked struct {
	Dir   string
	Files string // the sum of its manifest
}

// Unpack makes a directory that has a release, unless that exists. It links the files that are the
// same in base, which may be zero. The others get the time modified, which is the same on all
// machines.
func (t *Tree) Unpack(ctx context.Context, to, base Unpacked, modified time.Time) error {
	if _, err := os.Lstat(to.Dir); err == nil {
		return nil
	}
	files, err := t.Store.Manifest(to.Files)
	if err != nil {
		return err
	}
	next, err := os.MkdirTemp(filepath.Dir(to.Dir), filepath.Base(to.Dir)+".")
	if err != nil {
		return err
	}
	defer os.RemoveAll(next) // it is gone after the rename
	u := unpacking{Tree: t, baseDir: base.Dir, modified: modified}
	if base.Files != "" {
		u.base, _ = t.Store.Manifest(base.Files) // then all is copied
	}
	if err := u.fill(ctx, next, files); err != nil {
		return err
	}
	err = os.Rename(next, to.Dir)
	if _, missing := os.Lstat(to.Dir); missing == nil { // another process may have been quicker
		return nil
	}
	return err
}

type unpacking struct {
	*Tree
	root     *os.Root
	base     *manifest.Manifest // or nil
	baseDir  string
	modified time.Time
}

// fill makes the links last, so that no path of another entry can lead through one.
func (u *unpacking) fill(ctx context.Context, dir string, files *manifest.Manifest) (err error) {
	u.root, err = os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer u.root.Close()
	same := map[manifest.Entry]bool{}
	if u.base != nil {
		for _, e := range u.base.Entries {
			same[e] = true
		}
	}
	copying, failed := errgroup.WithContext(ctx)
	copying.SetLimit(unpackers)
	for _, e := range files.Entries {
		switch {
		case failed.Err() != nil, e.Target != "":
		case e.IsDir():
			err = errors.Join(err, u.root.Mkdir(e.Path, 0o700), u.root.Chmod(e.Path, e.Mode.Perm()), u.give(e.Path))
		case !same[e] || !filepath.IsLocal(e.Path) || os.Link(filepath.Join(u.baseDir, e.Path), filepath.Join(dir, e.Path)) != nil:
			copying.Go(func() error { return u.copy(e) })
		}
		if err != nil {
			break
		}
	}
	err = errors.Join(err, copying.Wait(), ctx.Err())
	for _, e := range files.Entries {
		if e.Target != "" && err == nil {
			err = errors.Join(u.root.Symlink(e.Target, e.Path), u.give(e.Path))
		}
	}
	return errors.Join(err, u.give("."))
}

func (u *unpacking) give(name string) error { return u.root.Lchown(name, int(u.UID), int(u.UID)) }

func (u *unpacking) copy(e manifest.Entry) error {
	from, err := u.Store.Open(e.Sum)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := u.root.OpenFile(e.Path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = verify(e, io.TeeReader(from, to))
	err = errors.Join(err, to.Chown(int(u.UID), int(u.UID)), to.Chmod(e.Mode.Perm()), to.Close())
	return errors.Join(err, u.root.Chtimes(e.Path, u.modified, u.modified))
}

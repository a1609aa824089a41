// This file moves an application's files into a directory of the purge, and deletes only that. So a
// frozen process that wakes after the purge cannot touch a new application of the same name.

package deploy

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
)

// leftSuffix ends the name of such a directory once its purge is given up. No purge deletes that.
const leftSuffix = ".left"

// purgeBin is that directory. Each parent has one, since no rename crosses a quota's border.
type purgeBin struct {
	mount, app string
	id         string // of the procedure
}

func (b purgeBin) prefix() string { return ".removed." + b.app + "." }
func (b purgeBin) name() string   { return b.prefix() + b.id }

// each calls work for each parent of an application's trees, and makes the result durable.
func (b purgeBin) each(work func(parent *os.Root, dir string) error) error {
	root, err := os.OpenRoot(b.mount)
	if err != nil {
		return err
	}
	defer root.Close()
	for _, dir := range []string{spec.AppsDir, path.Dir(spec.StoreDir(b.app))} {
		parent, err := root.OpenRoot(dir[1:])
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		err = release.Durably(parent, func() error { return work(parent, dir) })
		if err := errors.Join(err, parent.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (b purgeBin) make(context.Context) error {
	return b.each(func(parent *os.Root, _ string) error { return parent.MkdirAll(b.name(), 0o700) })
}

// fill takes paths from the volume's root.
func (b purgeBin) fill(trees []string) error {
	return b.each(func(parent *os.Root, dir string) (err error) {
		for _, tree := range trees {
			if path.Dir(tree) == dir {
				err = errors.Join(err, b.take(parent, path.Base(tree)))
			}
		}
		return err
	})
}

func (b purgeBin) take(parent *os.Root, tree string) error {
	_, missing := parent.Lstat(tree)
	_, unmoved := parent.Lstat(b.name() + "/" + tree)
	if errors.Is(missing, fs.ErrNotExist) || unmoved == nil {
		return nil
	}
	return parent.Rename(tree, b.name()+"/"+tree)
}

// remove also takes the directory that a killed command has left.
func (b purgeBin) remove(context.Context) error {
	return b.each(func(parent *os.Root, _ string) error {
		entries, err := fs.ReadDir(parent.FS(), ".")
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), b.prefix()) && !strings.HasSuffix(e.Name(), leftSuffix) {
				err = errors.Join(err, parent.RemoveAll(e.Name()))
			}
		}
		return err
	})
}

// close is for a purge that is given up. It deletes nothing, and returns where files are left.
func (b purgeBin) close() (left []string, _ error) {
	err := b.each(func(parent *os.Root, _ string) error {
		err := parent.Remove(b.name())
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		left = append(left, path.Join(parent.Name(), b.name()+leftSuffix))
		return parent.Rename(b.name(), b.name()+leftSuffix)
	})
	return left, err
}

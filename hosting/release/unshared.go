// This file finds what several copies of an application could not share: databases, and files that
// the application has written among its code. It changes nothing, and follows no link.

package release

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

// smallestPage divides the size of each database that has pages.
const smallestPage = 512

// mayBeDatabase spares nearly all uploads a read. Only logs and Redis's dumps have no pages.
func mayBeDatabase(name string, size int64) bool {
	return size > 0 && (size%smallestPage == 0 || spec.MainFileOf(name) != name || path.Ext(name) == ".rdb")
}

// Databases returns those that a stored release has, apart from the ones that count as code.
func (t *Tree) Databases(m *manifest.Manifest) ([]string, error) {
	found := spec.Paths{}
	for _, e := range m.Entries {
		switch {
		case e.Sum == "":
		case spec.IsDatabaseMarker(path.Base(e.Path)) && !t.Roles.IsCode(e.Path):
			found[path.Dir(e.Path)] = true
		case mayBeDatabase(e.Path, e.Size) && !t.Roles.IsCode(e.Path):
			f, err := t.Store.Open(e.Sum)
			if err != nil {
				return nil, err
			}
			first, err := io.ReadAll(io.LimitReader(f, spec.SignatureBytes))
			if err := errors.Join(err, f.Close()); err != nil {
				return nil, err
			}
			if spec.HasDatabaseSignature(first) {
				found[spec.MainFileOf(e.Path)] = true
			}
		}
	}
	return found.Sorted(), nil
}

// DatabasesIn returns those in some directories, the shallow ones first. If ctx ends, it returns
// those that it has found until then.
func DatabasesIn(ctx context.Context, root *os.Root, dirs []string) ([]string, error) {
	found := spec.Paths{}
	err := walk(ctx, root, dirs, func(name string, info fs.FileInfo) (bool, error) {
		return true, noteDatabase(root, name, info, found)
	})
	return found.Sorted(), err
}

func noteDatabase(root *os.Root, name string, info fs.FileInfo, found spec.Paths) error {
	switch {
	case !info.Mode().IsRegular():
	case spec.IsDatabaseMarker(info.Name()):
		found[path.Dir(name)] = true
	case mayBeDatabase(name, info.Size()):
		is, err := hasSignature(root, name)
		if is {
			found[spec.MainFileOf(name)] = true
		}
		return err
	}
	return nil
}

// Written returns the files and links in an application's directory that neither its installed
// release nor the next has brought, and the databases among them. skip leaves a path out.
func Written(ctx context.Context, root *os.Root, next *manifest.Manifest, skip func(name string, isDir bool) bool) (files, databases []string, _ error) {
	known, err := (&Tree{Dir: root}).readState()
	if err != nil {
		return nil, nil, err
	}
	brought, found := map[string][]entry{}, spec.Paths{}
	known.releases["next"] = next
	for _, m := range known.releases {
		for _, e := range m.Entries {
			brought[e.Path] = append(brought[e.Path], e)
		}
	}
	err = walk(ctx, root, []string{"."}, func(name string, info fs.FileInfo) (bool, error) {
		if slices.Contains(manifest.Reserved, name) || skip(name, info.IsDir()) {
			return false, nil
		}
		if info.Mode().Type()&^fs.ModeSymlink != 0 { // a directory or a socket has no content
			return true, nil
		}
		e, err := describe(root, name, func(size int64) bool {
			return slices.ContainsFunc(brought[name], func(e entry) bool { return e.Size == size })
		})
		if isAbsent(err) || err == nil && (e == nil || slices.ContainsFunc(brought[name], e.SameContent)) {
			return false, nil
		}
		files = append(files, name)
		return false, errors.Join(err, noteDatabase(root, name, info, found))
	})
	slices.Sort(files)
	return files, found.Sorted(), err
}

// walk goes level by level. It enters a directory if visit says so, and passes over a missing one.
func walk(ctx context.Context, root *os.Root, dirs []string, visit func(name string, info fs.FileInfo) (enter bool, _ error)) error {
	for dirs = slices.Clone(dirs); len(dirs) > 0; dirs = dirs[1:] {
		err := eachEntry(ctx, root, dirs[0], func(info fs.FileInfo) error {
			name := path.Join(dirs[0], info.Name())
			enter, err := visit(name, info)
			if enter && info.IsDir() {
				dirs = append(dirs, name)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// eachEntry reads a directory in pieces, since it may have a million uploads.
func eachEntry(ctx context.Context, root *os.Root, dir string, visit func(fs.FileInfo) error) error {
	const piece = 512
	d, err := openBeneath(root, dir, os.O_RDONLY|syscall.O_DIRECTORY)
	if isAbsent(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer d.Close()
	for err == nil && ctx.Err() == nil {
		var all []fs.FileInfo
		all, err = d.Readdir(piece)
		for _, info := range all {
			if err := visit(info); err != nil {
				return err
			}
		}
	}
	if err == io.EOF {
		return nil
	}
	return errors.Join(err, ctx.Err())
}

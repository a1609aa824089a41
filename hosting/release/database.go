// This file recognises databases by their contents, never by an extension. The newest rows may be
// in a side file while the main file looks untouched.

package release

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"

	"github.com/honeyant/honeyant/api/spec"
)

// listing is what the names in a directory tell.
type listing struct {
	sides      map[string][]string // by their main file
	isDatabase bool
	isEmpty    bool
}

// list reads a directory in pieces, since it may have a million uploads.
func list(root *os.Root, dir string) (listing, error) {
	const piece = 4096
	l := listing{sides: map[string][]string{}, isEmpty: true}
	d, err := openBeneath(root, dir, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return l, nil
	}
	if err != nil {
		return l, err
	}
	defer d.Close()
	for err == nil {
		var names []string
		names, err = d.Readdirnames(piece)
		for _, name := range names {
			l.isEmpty = false
			l.isDatabase = l.isDatabase || spec.IsDatabaseMarker(name)
			if main := spec.MainFileOf(name); main != name {
				main = path.Join(dir, main)
				l.sides[main] = append(l.sides[main], path.Join(dir, name))
			}
		}
	}
	if err == io.EOF {
		err = nil
	}
	return l, err
}

// hasSignature follows no link: one to a database is a part of the code.
func hasSignature(root directory, name string) (bool, error) {
	first, err := head(root, name, spec.SignatureBytes)
	return spec.HasDatabaseSignature(first), err
}

// head returns the first bytes of a regular file, and none of anything else.
func head(root directory, name string, size int) ([]byte, error) {
	info, err := root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || err == nil && !info.Mode().IsRegular() {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	f, err := openRegular(root, name)
	if errors.Is(err, fs.ErrNotExist) { // a journal comes and goes
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, int64(size)))
}

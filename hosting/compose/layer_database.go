// This file finds databases in the layer of a disposable container, since nobody means to lose
// those. It follows no container's symlink on the machine.

package compose

import (
	"archive/tar"
	"cmp"
	"context"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"syscall"

	"github.com/honeyant/honeyant/api/spec"
)

// databases returns the directories of those that a volume could replace, and the files of the
// others.
func (v *layerView) databases(ctx context.Context) (dirs, files []string, _ error) {
	suspected := v.upper == ""
	if !suspected {
		v.walk(func(file string, _ fs.FileInfo) { suspected = suspected || v.isDatabase(ctx, file) })
	}
	if !suspected {
		return nil, nil, nil
	}
	d, err := v.compare(ctx)
	inDirs, alone := spec.Paths{}, spec.Paths{}
	for _, file := range d.files {
		dir := path.Dir(file)
		switch {
		case v.skips(spec.MainFileOf(file)) || !v.hasData(ctx, file, d.fresh[file]) || !v.isDatabase(ctx, file):
		case spec.IsDatabaseMarker(path.Base(file)) || d.fresh[dir]:
			inDirs[dir] = true
		default:
			alone[spec.MainFileOf(file)] = true
		}
	}
	for _, dir := range inDirs.Sorted() {
		if !spec.KeyWithin(dir, dirs...) {
			dirs = append(dirs, dir)
		}
	}
	files = slices.DeleteFunc(alone.Sorted(), func(file string) bool { return spec.KeyWithin(file, dirs...) })
	return dirs, files, cmp.Or(err, ctx.Err())
}

// Export copies the layer's data into a directory of the machine, each below its whole path. A
// database gets its side files, which may have its newest rows.
func (l Layer) Export(ctx context.Context, into string) error {
	for _, main := range l.Paths() {
		parent := into + path.Dir(main)
		if err := os.MkdirAll(parent, 0o700); err != nil {
			return err
		}
		for _, part := range spec.WithSideFiles(main) {
			err := l.Container.Export(ctx, part, parent)
			if err != nil && err != errAbsent {
				return err
			}
		}
	}
	return nil
}

func (v *layerView) isDatabase(ctx context.Context, file string) bool {
	if spec.IsDatabaseMarker(path.Base(file)) {
		return true
	}
	if v.upper == "" {
		first, _ := v.read(ctx, file, spec.SignatureBytes) // the next look tries again
		return spec.HasDatabaseSignature(first)
	}
	root, err := os.OpenRoot(v.upper)
	if err != nil {
		return false
	}
	defer root.Close()
	f, err := root.OpenFile("."+file, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a pipe
	if err != nil {
		return false
	}
	defer f.Close()
	first := make([]byte, spec.SignatureBytes)
	n, _ := f.ReadAt(first, 0) // it may be shorter
	return spec.HasDatabaseSignature(first[:n])
}

// read returns the beginning of a file of the container.
func (c *Container) read(ctx context.Context, file string, most int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	resp, err := request(ctx, http.MethodGet, c.target("archive?path="+url.QueryEscape(file)), nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	archive := tar.NewReader(resp.Body)
	if _, err := archive.Next(); err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(archive, most))
}

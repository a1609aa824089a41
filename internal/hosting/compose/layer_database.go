// A disposable container may lose what it writes outside its volumes. Nobody means that for a
// database.
//
// Invariant: no link of a container is followed on the machine.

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

	"github.com/honeyant/honeyant/internal/hosting"
)

// Database is one in a container's own layer.
type Database struct {
	Service string
	Path    string // its file, or its server's directory
	Dir     string // that a volume could take the place of; "" if the image may have files there
}

// Databases returns those of a disposable project. In any other they are a part of the Layers.
func (p Project) Databases(ctx context.Context) (all []Database, _ error) {
	if !p.disposable() {
		return nil, nil
	}
	containers, err := p.Containers(ctx)
	for _, c := range containers {
		found, err := p.view(ctx, c).databases(ctx)
		if err != nil && err != errAbsent {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, err
}

func (v *layerView) databases(ctx context.Context) (all []Database, _ error) {
	suspected := v.upper == ""
	if !suspected {
		v.walk(func(file string, _ fs.FileInfo) { suspected = suspected || v.isDatabase(ctx, file) })
	}
	if !suspected {
		return nil, nil
	}
	d, err := v.compare(ctx)
	for _, file := range d.files {
		if v.skips(hosting.MainFileOf(file)) || !v.hasData(ctx, file, d.fresh[file]) || !v.isDatabase(ctx, file) {
			continue
		}
		found, dir := Database{Service: v.Service(), Path: hosting.MainFileOf(file)}, path.Dir(file)
		switch {
		case hosting.IsDatabaseMarker(path.Base(file)):
			found.Path, found.Dir = dir, dir
		case d.fresh[dir]:
			found.Dir = dir
		}
		all = append(all, found)
	}
	return outermost(all), cmp.Or(err, ctx.Err())
}

// outermost names a server's directory once.
func outermost(all []Database) (kept []Database) {
	slices.SortFunc(all, func(a, b Database) int { return cmp.Compare(a.Path, b.Path) })
	for _, d := range all {
		if !slices.ContainsFunc(kept, func(above Database) bool { return hosting.KeyWithin(d.Path, above.Path) }) {
			kept = append(kept, d)
		}
	}
	return kept
}

func (v *layerView) isDatabase(ctx context.Context, file string) bool {
	if hosting.IsDatabaseMarker(path.Base(file)) {
		return true
	}
	if v.upper == "" {
		first, _ := v.read(ctx, file, hosting.SignatureBytes) // the next look tries again
		return hosting.HasDatabaseSignature(first)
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
	first := make([]byte, hosting.SignatureBytes)
	n, _ := f.ReadAt(first, 0) // it may be shorter
	return hosting.HasDatabaseSignature(first[:n])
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

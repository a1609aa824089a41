package webdav

import (
	"context"
	"io/fs"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// PagesFor returns the directories alone, as the visitor of a request sees them, for a caller that
// lists them. A file is only ever sent by Serve, which locks in what browsers run.
func (d *Dir) PagesFor(ctx context.Context) fs.FS { return pages{ctx, d} }

type pages struct {
	ctx context.Context
	dir *Dir
}

// Open opens a directory; all else does not exist.
func (p pages) Open(name string) (fs.File, error) {
	view, err := p.dir.files.View(p.ctx, access.VisitorOf(p.ctx))
	if err != nil {
		return nil, err
	}
	defer view.Close()
	f, err := view.OpenDir(served.Local(name))
	if err != nil {
		return nil, gone(err)
	}
	return view.Listing(f), nil
}

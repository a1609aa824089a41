package dav

import (
	"io/fs"
	"os"
	"syscall"

	"github.com/honeyant/honeyant/gateway/served"
)

// Pages are the directories alone, for a caller that makes lists of them. A file is only ever sent
// by Serve, which locks in what browsers run.
func (d *Dir) Pages() fs.FS { return pages{d} }

type pages struct{ dir *Dir }

// Open opens a directory; all else does not exist.
func (p pages) Open(name string) (fs.File, error) {
	root, err := p.dir.files.Open()
	if err != nil {
		return nil, err
	}
	defer root.Close()
	f, err := root.OpenFile(served.Local(name), os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, gone(err)
	}
	return f, nil
}

package dav

import (
	"io/fs"
	"os"
	"syscall"
)

// Pages are the directories alone, for who makes lists of them. A file is only ever sent by Serve,
// which locks in what browsers run.
func (d *Dir) Pages() fs.FS { return pages{d} }

type pages struct{ dir *Dir }

// Open opens a directory; all else does not exist.
func (p pages) Open(name string) (fs.File, error) {
	root, err := p.dir.open()
	if err != nil {
		return nil, err
	}
	defer root.Close()
	f, err := root.OpenFile(local(name), os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, gone(err)
	}
	return f, nil
}

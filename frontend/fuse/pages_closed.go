package fuse

import (
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/volume"
)

// closedPages keeps the guarded pages of a file (pages_written.go) from a close to the next open.
type closedPages struct {
	mu      sync.Mutex // guards what follows, and the entries
	of      map[honeyant.Ino]*closedFile
	waiting []*closedFile // those that still have their file
}

type closedFile struct {
	written writtenPages
	lost    uint64 // Volume.Lost at the close

	// A file may be closed with uncommitted bytes. Until it has a version, its changes are counted.
	file    *volume.File
	changes uint64
	version fileVersion // zero if it changed meanwhile
}

// maxClosedFiles bounds the files remembered.
const maxClosedFiles = 1 << 10

// note remembers a file at a close, if its pages are guarded.
func (p *closedPages) note(fs *FS, f *volume.File) {
	if _, ok := fs.inodes.guardedPages(fs, f.Ino()); !ok {
		return
	}
	// No front end writes as p, so all writes count. The pages may be newer, but not older.
	c := &closedFile{lost: fs.volume.Lost(), file: f, changes: f.Content(p).Changes}
	var ok bool
	if c.written, ok = fs.inodes.guardedPages(fs, f.Ino()); !ok {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.of == nil {
		p.of = map[honeyant.Ino]*closedFile{}
	}
	for ino := range p.of { // evict arbitrary entries
		if len(p.of) < maxClosedFiles {
			break
		}
		delete(p.of, ino)
	}
	p.of[f.Ino()] = c
	p.waiting = slices.DeleteFunc(append(p.waiting, c), func(c *closedFile) bool {
		return c.file == nil || p.of[c.file.Ino()] != c || p.settle(c)
	})
}

// settle lets go of c's file if it has a version or has changed, and reports whether it did.
func (p *closedPages) settle(c *closedFile) bool {
	if c.file == nil {
		return true
	}
	a, settled := c.file.Settled() // before the changes, so that these cover it
	switch {
	case c.file.Content(p).Changes != c.changes:
		c.file = nil
	case settled:
		c.file, c.version = nil, versionOf(&a)
	}
	return c.file == nil
}

// unchanged reports whether the file is as at the close. a are its attributes now. A file that is
// not settled is still in the volume's memory, which learns of all changes.
func (p *closedPages) unchanged(fs *FS, c *closedFile, a *honeyant.Attr) bool {
	return (!p.settle(c) || c.version == versionOf(a)) && c.lost == fs.volume.Lost()
}

// reopened returns the state of a file's pages if the file is as at its last close.
func (p *closedPages) reopened(fs *FS, f *volume.File) (w writtenPages, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.of[f.Ino()]
	if c == nil {
		return w, false
	}
	a, settled := f.Settled()
	if !p.unchanged(fs, c, &a) || c.file == nil && !settled {
		delete(p.of, f.Ino())
		return w, false
	}
	return c.written, true
}

func (p *closedPages) forget(ino honeyant.Ino) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.of, ino)
}

// hides is writtenPages.hides for a closed file.
func (p *closedPages) hides(fs *FS, a *honeyant.Attr) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.of[a.Ino]
	return c != nil && c.written.hides(a, func() bool { return p.unchanged(fs, c, a) })
}

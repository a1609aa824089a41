package fuse

import (
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/volume"
)

// pages remembers the state of each file at its last open. An open that finds the file unchanged
// can let the kernel keep its pages (FOPEN_KEEP_CACHE). Pages read in between have that same state,
// because Versions only rise. Pages in flight are locked, and an open that drops pages waits for
// them. Local writes raise the Version when they are committed. If any are lost instead, all
// entries are discarded.
//
// The kernel drops the pages in the opening program's thread, when that processes the reply. Until
// a request on that handle proves that it has, other opens of the file drop them too.
type pages struct {
	mu   sync.Mutex // guards what follows
	lost uint64     // the last result of Volume.Lost
	of   map[honeyant.Ino]cachedPages

	dropping map[*volume.File]fileVersion // opened, and not yet known to have dropped the pages
	any      atomic.Int64                 // len(dropping)
}

// cachedPages is the state of a file's pages. It holds only once dropped is true.
type cachedPages struct {
	fileVersion
	dropped bool
	opened  instant
	changed instant // when an open last found it changed since a recent open
}

// fileVersion identifies a state of a file. It includes the times, because Versions assigned under
// a lost lease may be reused.
type fileVersion struct {
	version, size uint64
	mtime, ctime  honeyant.Time
}

func versionOf(a *honeyant.Attr) fileVersion {
	return fileVersion{version: a.Version, size: a.Size, mtime: a.Mtime, ctime: a.Ctime}
}

// maxPagedFiles bounds the files remembered.
const maxPagedFiles = 8 << 10

// keep notes an open, and reports whether the kernel's pages are good, and whether the file keeps
// changing between opens.
func (p *pages) keep(v *volume.Volume, f *volume.File) (good, changing bool) {
	lost := v.Lost() // read before the state
	a, settled := f.Settled()
	as := versionOf(&a)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lost != lost || p.of == nil {
		p.lost, p.of = lost, map[honeyant.Ino]cachedPages{}
		p.dropping = map[*volume.File]fileVersion{}
		p.any.Store(0)
	}
	had, ok := p.of[f.Ino()]
	if !settled {
		delete(p.of, f.Ino())
		return false, false
	}
	good = ok && had.fileVersion == as && had.dropped
	if had.fileVersion != as && had.opened.age() < restlessFor {
		had.changed = currentInstant()
	}
	if !ok && len(p.of) >= maxPagedFiles {
		for ino := range p.of { // evict an arbitrary entry
			delete(p.of, ino)
			break
		}
	}
	p.of[f.Ino()] = cachedPages{as, good, currentInstant(), had.changed}
	if !good {
		p.dropping[f] = as
		p.any.Store(int64(len(p.dropping)))
	}
	return good, had.changed.age() < restlessFor
}

// used is called for each request on an open file. It proves that the open has dropped the pages.
func (p *pages) used(f *volume.File) {
	if p.any.Load() == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	as, ok := p.dropping[f]
	if !ok {
		return
	}
	delete(p.dropping, f)
	p.any.Store(int64(len(p.dropping)))
	if now, ok := p.of[f.Ino()]; ok && now.fileVersion == as {
		now.dropped = true
		p.of[f.Ino()] = now
	}
}

package vfs

// Two machines that write one page through mappings undo each other's changes, unless a lock on the
// file carries the page. Some databases keep their mutexes inside the mapping, where the kernel
// sees none. The page is dirty before the volume hears of it, and machines may map different
// ranges, so no write can be refused. The volume only notes such files, and status compares the
// machines' notes.

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// Mapping is a file whose mapped pages this machine has written without a lock.
type Mapping struct {
	Ino    honeyant.Ino
	Dir    honeyant.Ino // where it was last seen, or 0
	Name   string
	Opened time.Time // it has been open here since then
	Wrote  time.Time // the last such write
	Closed time.Time // zero while it is open; see also noteFenced
}

const (
	maxMappings = 64
	// maxMappingsOfFile keeps a file that is opened again and again from displacing the others.
	maxMappingsOfFile = 4
	// mappingAge is how long a Mapping is kept after the close.
	mappingAge = time.Hour
)

// mappings has the latest Mappings, the oldest write first. It is safe for concurrent use.
type mappings struct {
	mu      sync.Mutex
	list    []Mapping
	contact time.Time // when the leader last confirmed the session and the owners of all trees
}

// index finds the Mapping of a file that is open. ms.mu is held.
func (ms *mappings) index(ino honeyant.Ino) int {
	return slices.IndexFunc(ms.list, func(m Mapping) bool { return m.Ino == ino && m.Closed.IsZero() })
}

// note adds a Mapping, or replaces the one of the same open.
func (ms *mappings) note(m Mapping) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	gone := ms.index(m.Ino)
	if gone < 0 {
		gone = ms.surplus(m.Ino)
	}
	if gone >= 0 {
		ms.list = slices.Delete(ms.list, gone, gone+1)
	}
	ms.list = append(ms.list, m)
}

// surplus returns the index of the Mapping that must make room for one more of a file, or -1. ms.mu
// is held.
func (ms *mappings) surplus(ino honeyant.Ino) int {
	var same []int
	for i := range ms.list {
		if ms.list[i].Ino == ino {
			same = append(same, i)
		}
	}
	switch {
	case len(same) == maxMappingsOfFile:
		return same[0]
	case len(ms.list) == maxMappings:
		return max(0, slices.IndexFunc(ms.list, func(m Mapping) bool { return !m.Closed.IsZero() }))
	}
	return -1
}

// mappedUse is an inode's part in this.
type mappedUse struct {
	firstOpen time.Time   // of its open Files since the last fence; guarded by inodeTable.mu
	mapped    atomic.Bool // it has a Mapping that is open
	guarded   atomic.Bool // see noteUnlock
}

// noteOpen is called when a File has been counted. inodeTable.mu is held.
func (ms *mappings) noteOpen(in *inode) {
	if in.opens == 1 {
		in.guarded.Store(false)
	}
	if in.opens == 1 || in.firstOpen.IsZero() {
		in.firstOpen = time.Now()
	}
}

// noteClose is called when the last File of an inode is closed.
func (ms *mappings) noteClose(in *inode) {
	if !in.mapped.Swap(false) {
		return
	}
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if i := ms.index(in.ino); i >= 0 {
		ms.list[i].Closed = time.Now()
	}
}

// noteContact is called for each renewal that gives no reason to fence.
func (ms *mappings) noteContact() {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.contact = time.Now()
}

// noteFenced is called when a File that writes has been fenced. Another machine may have taken over
// at any time since the last contact, and the leader refuses what this one wrote after that. So the
// Mapping ended then.
func (ms *mappings) noteFenced(in *inode) {
	in.t.mu.Lock()
	in.firstOpen = time.Time{}
	in.t.mu.Unlock()
	in.mapped.Store(false)
	ms.mu.Lock()
	defer ms.mu.Unlock()
	i := ms.index(in.ino)
	if i < 0 {
		return
	}
	m := &ms.list[i]
	m.Closed = cmp.Or(ms.contact, time.Now())
	if m.Wrote.After(m.Closed) {
		m.Wrote = m.Closed
	}
	if m.Opened.After(m.Closed) {
		ms.list = slices.Delete(ms.list, i, i+1)
	}
}

// noteUnlock is called before an unlock, which releases the locks own. whole means that all of the
// file is write-locked. Programs that release such a lock, or a write lock on a record, guard the
// file with locks. These carry the pages, also if the kernel writes them back later.
func (ms *mappings) noteUnlock(in *inode, lock filelock.Lock, own filelock.List, whole bool) {
	if !slices.ContainsFunc(own, func(l filelock.Lock) bool { return l.Write }) {
		return
	}
	if !whole && lock.Start == 0 && lock.End >= honeyant.MaxFileSize {
		return // a close does that too
	}
	in.guarded.Store(true)
	if !in.mapped.Swap(false) {
		return
	}
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.list = slices.DeleteFunc(ms.list, func(m Mapping) bool { return m.Ino == in.ino && m.Closed.IsZero() })
}

// recent lists those that are open, or were in the last hour.
func (ms *mappings) recent() []Mapping {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.list = slices.DeleteFunc(ms.list, func(m Mapping) bool { return !m.Closed.IsZero() && time.Since(m.Closed) > mappingAge })
	return slices.Clone(ms.list)
}

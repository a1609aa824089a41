package metacache

import (
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/shadow"
)

// removalOrder tracks the order in which a program such as rm -r removes subdirectories, so that
// the leases for the next one can be requested early. It learns from the removals only, because the
// kernel may answer the lookups.
type removalOrder struct {
	lastParent atomic.Uint64 // parent of the last removed directory

	// Guarded by State.mu.
	nextListed, nextNamed string // the next subdirectory, in listing order and in name order
	byName                bool   // the program follows name order: it sorts its listing
	takingAhead           bool   // an early request is in progress
}

// learnOrder updates the order from a removal, and reports whether another subdirectory follows.
// mu is held.
func (o *removalOrder) learnOrder(shadow *meta.Shadow, removed *meta.Rmdir) bool {
	switch {
	case o.lastParent.Swap(uint64(removed.Parent)) != uint64(removed.Parent):
		o.byName = false
	case o.nextListed != o.nextNamed:
		o.byName = o.nextNamed == removed.Name || o.byName && o.nextListed != removed.Name
	}
	listed, named := shadow.Following(removed.Parent, removed.Name)
	o.nextListed = listed.Name
	o.nextNamed = named.Name
	return listed.Ino != 0 || named.Ino != 0
}

// nextDir returns the subdirectory that will probably be emptied after name. mu is held.
func (o *removalOrder) nextDir(shadow *meta.Shadow, dir honeyant.Ino, name string) shadow.Subdir {
	listed, named := shadow.Following(dir, name)
	if o.byName {
		return named
	}
	return listed
}

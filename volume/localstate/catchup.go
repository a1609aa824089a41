package localstate

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/volume/session"
)

// Linux asks for a file's attributes before each read. A shared lease goes back as soon as it is
// recalled, so beside a busy appender a reader would get a few reads for each turn that it waits.
// A reader that is behind therefore takes the exclusive lease, and gets turns of its own. That
// affects only speed: each answer still comes from the leader, or from a lease.

// ReadGrown notes a sequential read of a file that other machines have extended meanwhile. behind
// means that it did not reach the end.
func (tk *taker) ReadGrown(ino honeyant.Ino, behind bool) {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	c := &tk.usage.edit(ino).catchUp
	c.read = time.Now()
	c.behind = behind
}

// takeToCatchUp is due when no lease covers a file's attributes. It requests the exclusive one for
// a starved reader, and reports whether it got it.
func (tk *taker) takeToCatchUp(ctx context.Context, s *session.Session, ino honeyant.Ino) bool {
	tk.mu.Lock()
	starved := tk.usage.of(ino).catchUp.starved()
	tk.mu.Unlock()
	if !starved {
		return false
	}
	if _, err := tk.awaitReturned(ctx, ino); err != nil {
		return false
	}
	began := time.Now()
	tk.mu.Lock()
	wanted := tk.mayTakeOpen(s, ino)
	if wanted {
		tk.usage.edit(ino).catchUp.asked = began // now: the recall may come with the grant
	}
	tk.mu.Unlock()
	if !wanted {
		return false
	}
	tk.takeMissing(ctx, s, missingLease{ino: ino, evenIfOpen: true})
	tk.mu.Lock()
	defer tk.mu.Unlock()
	c := &tk.usage.edit(ino).catchUp
	if !tk.held.shadow.Holds(ino) {
		c.asked = time.Time{}
		return false
	}
	c.noteWait(began)
	version := tk.held.shadow.Version(ino)
	if version == c.version { // it has waited only for other readers, and they can share a lease
		c.worthWait = time.Time{}
	}
	c.version = version
	c.behind = false // until it reads on
	return true
}

// noteWait records how long the leader took to send a file's attributes.
func (tk *taker) noteWait(ino honeyant.Ino, began time.Time) {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	if c := &tk.usage.of(ino).catchUp; c.behind {
		c.noteWait(began)
	}
}

// This file lets small changes that run side by side share one commit of a colony. A commit costs
// the voters far more than a small file does, and without a wait most changes would get their own.

package served

import (
	"cmp"
	"os"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/door"
)

// gatherDeadline bounds the wait of a change for others. One that is alone never waits.
const gatherDeadline = 10 * time.Millisecond

// changes has those of all doors, since they share the machine's journal.
var changes gathering

type gathering struct {
	mu   sync.Mutex
	next *group // nil if no change is under way
}

// group is the changes that will sync together.
type group struct {
	coming   int           // have begun, and are not ready
	deadline *time.Timer   // nil until the first waits
	gone     chan struct{} // closed when they may sync
}

// Change is one that will soon be synced. It is for one goroutine. The zero Change does nothing.
type Change struct {
	of    *gathering
	group *group // that expects it
}

// BeginChange makes other changes wait for this one, until its Gather or End. A slow one holds up
// a single group, and is then no longer expected.
func BeginChange() Change { return changes.begin() }

func (g *gathering) begin() Change {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.next == nil {
		g.next = &group{gone: make(chan struct{})}
	}
	g.next.coming++
	return Change{g, g.next}
}

// Gather ends a change that is in the colony's journal, and returns when it should be synced.
func (c *Change) Gather() {
	g := c.of
	if g == nil {
		return
	}
	g.mu.Lock()
	c.arrive()
	next := g.next
	if next != nil && next.deadline == nil {
		next.deadline = time.AfterFunc(gatherDeadline, func() {
			g.mu.Lock()
			defer g.mu.Unlock()
			g.release(next)
		})
	}
	g.mu.Unlock()
	if next != nil {
		<-next.gone
	}
}

// Sync ends the change with the sync of a file that was written in place.
func (c *Change) Sync(f *os.File) (err error) {
	if c.hasCompany() {
		var stored bool
		if stored, err = door.Upload(f); stored {
			c.Gather()
		}
	}
	c.End()
	return cmp.Or(err, f.Sync())
}

func (c *Change) hasCompany() bool {
	g := c.of
	if g == nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.next != nil && (g.next != c.group || g.next.coming > 1 || g.next.deadline != nil)
}

// End ends a change without a wait, unless it has ended.
func (c *Change) End() {
	if g := c.of; g != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		c.arrive()
	}
}

func (c *Change) arrive() {
	if c.group.coming--; c.group.coming == 0 {
		c.of.release(c.group)
	}
	*c = Change{}
}

// release lets a group go, unless it has gone. mu is held.
func (g *gathering) release(waiting *group) {
	if g.next != waiting {
		return
	}
	g.next = nil
	if waiting.deadline != nil {
		waiting.deadline.Stop()
	}
	close(waiting.gone)
}

package sim

// A machine can stand still at any instant: with a message in its hands, before an answer, or
// between a write and its sync. Cuts and power failures come from the test's own goroutine, and so
// only when all nodes are idle. A pause begins at one of the node's own steps instead.
//
// While it lasts, the node receives nothing, not even a timeout, nothing that it sends arrives, and
// none of its syncs ends. Its timers go on, because a bubble has only one clock.

import (
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/storage/disk"
)

// pauseWait is how long a node may take to reach the step at which it is paused.
const pauseWait = 10 * time.Minute

// Pause stops a running node at its given step from now, counted from 1, and returns when it goes
// on after length. A step is a read or write on a connection, or a sync of the log. Afterwards the
// node's links have no faults.
func (c *Cluster) Pause(id honeyant.NodeID, step int, length time.Duration) {
	c.TB.Helper()
	h, begun, over := c.hosts[id], make(chan struct{}), make(chan struct{})
	undo := func() {}
	h.pause.arm(step, over, func() {
		c.World.Isolate(h.link)
		undo = h.Disk.Chunks().Inject(disk.Fault{Op: disk.OpSync, Until: over})
		close(begun)
	})
	select {
	case <-begun:
		Sleep(length)
	case <-time.After(pauseWait):
		c.TB.Errorf("%v has not taken %d steps within %v", id, step, pauseWait)
	}
	h.pause.arm(0, nil, nil)
	undo()
	for other := range c.hosts {
		c.World.Heal(h.link, other)
		c.World.Delay(h.link, other, linkTime)
		c.World.Delay(other, h.link, linkTime)
	}
	close(over)
}

// pause counts a node's steps, and holds them. Safe for concurrent use.
type pause struct {
	mu    sync.Mutex // guards all below
	left  int        // steps until it begins
	over  chan struct{}
	begin func()
}

func (p *pause) arm(steps int, over chan struct{}, begin func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left, p.over, p.begin = steps, over, begin
}

// step returns what the end of the pause closes, or nil if the node is not paused.
func (p *pause) step() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.over == nil {
		return nil
	}
	p.left--
	if p.left == 0 {
		p.begin()
	}
	if p.left > 0 {
		return nil
	}
	return p.over
}

// hold is a step that waits for the end of the pause.
func (p *pause) hold() {
	over := p.step()
	if over != nil {
		<-over
	}
}

// files makes the syncs of the log steps. Disk.Files says why it spares the others.
func (p *pause) files(fs vfs.FS) vfs.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData && strings.HasSuffix(op.Path, ".log") {
			over := p.step()
			if over != nil && !closingLog() {
				<-over
			}
		}
		return nil
	}))
}

// conn makes the reads and writes of a new connection steps.
func (p *pause) conn(c rpc.Conn, err error) (rpc.Conn, error) {
	if err != nil {
		return nil, err
	}
	return &pausedConn{c, p}, nil
}

type pausedConn struct {
	rpc.Conn
	pause *pause
}

// Instance is for rpc.InstanceOf.
func (c *pausedConn) Instance() uint64 { return rpc.InstanceOf(c.Conn) }

// Read implements net.Conn.
func (c *pausedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.pause.hold()
	return n, err
}

// Write implements net.Conn. The cut link holds the bytes, and the writer goes on: it may have a
// lock, and fake time stands still while a goroutine waits for one.
func (c *pausedConn) Write(b []byte) (int, error) {
	c.pause.step()
	return c.Conn.Write(b)
}

// This file lets a copy finish its connections before it gets the signal to stop. So a program
// that exits at once on that signal loses no request.

package copies

import (
	"context"
	"sync"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// drainLimit is how long connections may delay a stop, as at a gate.
	drainLimit = 20 * time.Second
	drainPace  = 25 * time.Millisecond
)

// drained is a copy's program.
type drained struct {
	failover.Process
	client *Client
	ctx    context.Context // ends with the program
	ended  chan failover.Outcome
	orders sync.Mutex // a guard takes them from one goroutine at a time
}

// Follow returns a program that has just been started, for the copy's Runner.
func (c *Client) Follow(p failover.Process) failover.Process {
	ctx, cancel := context.WithCancel(context.Background())
	d := &drained{Process: p, client: c, ctx: ctx, ended: make(chan failover.Outcome, 1)}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.began = time.Now()
	go func() {
		out := <-p.Ended()
		c.mu.Lock()
		cancel()
		c.began, c.draining = time.Time{}, false
		c.mu.Unlock()
		d.ended <- out
	}()
	return d
}

func (d *drained) Ended() <-chan failover.Outcome { return d.ended }

func (d *drained) Kill() { d.give(d.Process.Kill) }

func (d *drained) Stop() { go d.drainThen(d.Process.Stop) }

func (d *drained) Signal(s syscall.Signal) {
	pass := func() { d.Process.Signal(s) }
	if failover.IsStopSignal(s) {
		go d.drainThen(pass)
		return
	}
	d.give(pass)
}

func (d *drained) give(order func()) {
	d.orders.Lock()
	defer d.orders.Unlock()
	order()
}

// drainThen does not wait for a daemon that has gone, since its connections have gone with it.
func (d *drained) drainThen(order func()) {
	defer d.give(order)
	c := d.client
	c.mu.Lock()
	c.draining = c.draining || d.ctx.Err() == nil
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(d.ctx, drainLimit)
	defer cancel()
	route := forward.Route{Path: spec.AppDir(c.Named.App), Port: c.Port}
	for {
		var open int
		err := DrainMethod.Call(ctx, c.Call, route, &open)
		if err != nil || open == 0 || wait.For(ctx, drainPace) != nil {
			return
		}
	}
}

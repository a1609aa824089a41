package fuse

import (
	"context"
	"sync/atomic"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/syncx"
)

// call is one request in progress. It is also the context for the request's work.
type call struct {
	syncx.LazyContext
	fs     *FS
	ctx    context.Context // the call itself, or a child with a deadline
	end    context.CancelFunc
	cancel <-chan struct{} // closed when the kernel sends INTERRUPT
	thread uint32          // the calling thread; 0 if it is outside this PID namespace
	unique uint64          // the kernel's ID for the request

	byStandIn bool // it is for a directory, through a descriptor of its stand-in; see moved.go

	waits, over atomic.Bool
}

// begin counts a request and creates its context. Signals do not cancel it: programs get signals
// during ordinary file calls, and do not expect EINTR from stat. Only Sweep ends a request early,
// for a program that is being killed.
func (fs *FS) begin(cancel <-chan struct{}, h *gofuse.InHeader) *call {
	fs.count(h.Opcode)
	if waitedFor(h.Opcode) {
		fs.cache.Asked(h.Pid)
	}
	fs.under.Add(1)
	c := &call{fs: fs, cancel: cancel, thread: h.Pid, unique: h.Unique}
	if h.NodeId&standIn != 0 {
		c.byStandIn = fs.admitStandIn(h)
	}
	c.LazyContext.Begin(fs.root)
	c.ctx, c.end = c, c.LazyContext.End
	return c
}

// Done implements context.Context. Calling it shows that the call may block, so it registers the
// call for Sweep and tells the transport.
func (c *call) Done() <-chan struct{} {
	if !c.waits.Swap(true) {
		c.fs.mu.Lock()
		if !c.over.Load() {
			c.fs.calls[c] = struct{}{}
		}
		c.fs.mu.Unlock()
		if c.fs.blocked != nil {
			c.fs.blocked(c.unique)
		}
	}
	return c.LazyContext.Done()
}

// Value implements context.Context.
func (c *call) Value(key any) any {
	switch key.(type) {
	case metacache.ThreadKey:
		return c.thread
	case fence.UnknownThreadKey:
		return c.thread == 0
	case metacache.RequestKey:
		return c.number()
	}
	return c.LazyContext.Value(key)
}

// threadOf returns the calling thread of ctx, or 0 if it is unknown.
func threadOf(ctx context.Context) uint32 {
	thread, _ := ctx.Value(metacache.ThreadKey{}).(uint32)
	return thread
}

// done ends a call.
func (c *call) done() {
	c.over.Store(true)
	if c.waits.Load() {
		c.fs.mu.Lock()
		delete(c.fs.calls, c)
		c.fs.mu.Unlock()
	}
	c.fs.under.Add(-1)
	c.end()
}

// interruptible makes the first INTERRUPT cancel the call, as waits for locks require. The caller
// must call stop.
func (c *call) interruptible() (stop func()) {
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		select {
		case <-c.cancel:
			c.end()
		case <-c.ctx.Done():
		}
	}()
	return func() {
		c.end()
		<-gone
	}
}

// Sweep cancels the requests of programs that are being killed. Otherwise kill -9 of a program that
// waits for an unreachable cluster would take until the volume's deadline. Mount calls it every
// second.
func (fs *FS) Sweep() {
	fs.names.sweep()
	fs.failedReads.sweep()
	var interrupted []*call
	fs.mu.Lock()
	for c := range fs.calls {
		select {
		case <-c.cancel:
			interrupted = append(interrupted, c)
		default:
		}
	}
	fs.mu.Unlock()
	for _, c := range interrupted {
		if c.thread != 0 && proc.Dying(c.thread) {
			c.end()
		}
	}
}

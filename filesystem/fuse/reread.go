package fuse

// When a read-ahead fails, the kernel asks again for the page that the program needs
// (filemap_update_page and filemap_fault in mm/filemap.c). One read(2) would thus wait for the
// deadline twice. So the repetition gets only a moment. It still runs, because its page may lie on
// a store that answers. Each open file fails so only once: the program's next read waits again.

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

const (
	// rereadWithin is how long after a failure a request counts as its repetition. Programs that
	// wait for one page repeat it one after the other.
	rereadWithin   = 3 * time.Second
	rereadDeadline = time.Second
	// deadlineSlack allows for a store that gives up a moment before its caller does.
	deadlineSlack = 50 * time.Millisecond
)

// failedReads has the reads into the page cache that have just waited in vain. It is safe for
// concurrent use.
type failedReads struct {
	any atomic.Bool // byIno has entries, so that healthy reads need no lock

	mu    sync.Mutex // guards byIno
	byIno map[uint64]*failedRead
}

type failedRead struct {
	from, to uint64 // covers all requests that have failed
	at       time.Time
	repeated []uint64 // the handles whose repetition has failed too
}

func (r *failedRead) over() bool { return time.Since(r.at) >= rereadWithin }

// repeats reports whether a request is the kernel's repetition of one that has failed.
func (f *failedReads) repeats(in *gofuse.ReadIn) bool {
	if !f.any.Load() {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.byIno[in.NodeId]
	return r != nil && !r.over() && r.from <= in.Offset && in.Offset < r.to && !slices.Contains(r.repeated, in.Fh)
}

// note records that a request has waited in vain.
func (f *failedReads) note(in *gofuse.ReadIn, repetition bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.byIno[in.NodeId]
	if repetition {
		if r != nil {
			r.repeated = append(r.repeated, in.Fh)
		}
		return
	}
	failed := &failedRead{from: in.Offset, to: in.Offset + uint64(in.Size), at: time.Now()}
	if r != nil && !r.over() {
		failed.from, failed.to = min(failed.from, r.from), max(failed.to, r.to)
	}
	if f.byIno == nil {
		f.byIno = map[uint64]*failedRead{}
	}
	f.byIno[in.NodeId] = failed
	f.any.Store(true)
}

// sweep is due about once a second.
func (f *failedReads) sweep() {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.byIno, func(_ uint64, r *failedRead) bool { return r.over() })
	f.any.Store(len(f.byIno) > 0)
}

// read is FS.read, but waits only once for one call of a program.
func (f *failedReads) read(c *call, h *handle, in *gofuse.ReadIn, p []byte) (int, error) {
	if in.ReadFlags&gofuse.READ_LOCKOWNER != 0 { // a direct read, which the kernel does not repeat
		return c.fs.read(c, h.File, p, int64(in.Offset))
	}
	repetition := f.repeats(in)
	if repetition {
		ctx, end := context.WithTimeoutCause(c.ctx, rereadDeadline, session.ErrDeadline)
		defer end()
		c.ctx = ctx
	}
	began := time.Now()
	n, err := c.fs.read(c, h.File, p, int64(in.Offset))
	if err == nil || honeyant.KindOf(err) != honeyant.Unavailable {
		return n, err
	}
	// After an early failure, the repetition is the call's one wait.
	if repetition || time.Since(began) >= c.fs.volume.Deadline()-deadlineSlack {
		f.note(in, repetition)
	}
	return n, err
}

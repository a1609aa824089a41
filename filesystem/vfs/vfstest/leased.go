package vfstest

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// Leased is a session that can hold shared leases.
type Leased struct {
	*metaclient.Session
	// Calls counts the operations that reached the leader, by code.
	Calls [256]atomic.Int64
	// Around, if set, wraps each operation. It must call do.
	Around atomic.Pointer[func(op meta.Op, do func())]
	// Patches counts the complete patches, and Downgrades the returns that kept leases.
	Patches, Downgrades atomic.Int64
	// Returning is called before exclusive leases are given back, if set.
	Returning atomic.Pointer[func(files []lease.OpenFile)]
}

// NewLeased opens a session with the leader in this process. It ends with the test.
func (c *Cluster) NewLeased(tb testing.TB, change func(*metaclient.Options)) *Leased {
	tb.Helper()
	o := metaclient.Options{
		Local: func() (*meta.Leader, bool) { return c.Leader, true }, Node: 1, Name: tb.Name(),
		Level: func() wire.Level { return wire.Newest },
		Clock: func() time.Duration { return 0 }, // count only fake time
	}
	if change != nil {
		change(&o)
	}
	s, err := metaclient.Open(context.Background(), o)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = s.Close(ctx) // a session that cannot be closed expires by itself
	})
	return &Leased{Session: s}
}

// Do implements meta.Doer.
func (l *Leased) Do(ctx context.Context, op meta.Op) (r meta.Reply, err error) {
	l.around(op, func() { r, err = l.Session.Do(ctx, op) })
	return r, err
}

// DoLeased implements session.SharedLeases.
func (l *Leased) DoLeased(ctx context.Context, op meta.Op, w meta.Want) (r meta.Reply, held meta.Held, err error) {
	l.around(op, func() { r, held, err = l.Session.DoLeased(ctx, op, w) })
	return r, held, err
}

// Return gives exclusive leases back, see metaclient.Session.
func (l *Leased) Return(ctx context.Context, files []lease.OpenFile) error {
	if returning := l.Returning.Load(); returning != nil {
		(*returning)(files)
	}
	return l.Session.Return(ctx, files)
}

// Downgrade is Return for leases that become shared ones.
func (l *Leased) Downgrade(ctx context.Context, files []lease.OpenFile, keep []honeyant.Attr) (meta.Held, error) {
	if returning := l.Returning.Load(); returning != nil {
		(*returning)(files)
	}
	held, err := l.Session.Downgrade(ctx, files, keep)
	if held.Era != 0 && len(held.Except) < len(files) {
		l.Downgrades.Add(1)
	}
	return held, err
}

// WatchPatches lets the session keep directories that others change.
func (l *Leased) WatchPatches(patch metaclient.PatchFunc) {
	l.Session.WatchPatches(func(r *lease.Recall) (forget, inUse []lease.OpenFile) {
		for _, p := range r.Patches {
			if p.Complete {
				l.Patches.Add(1)
			}
		}
		return patch(r)
	})
}

func (l *Leased) around(op meta.Op, do func()) {
	l.Calls[op.Code()].Add(1)
	if around := l.Around.Load(); around != nil {
		(*around)(op, do)
		return
	}
	do()
}

// All returns how many operations were asked for.
func (l *Leased) All() (n int64) {
	for i := range l.Calls {
		n += l.Calls[i].Load()
	}
	return n
}

// OpenLeased opens a volume that uses leases, with its own session. change may be nil. Both shared
// and exclusive leases are usable when it returns.
func (c *Cluster) OpenLeased(tb testing.TB, change func(*vfs.Options)) (*vfs.Volume, *Leased) {
	tb.Helper()
	s := c.NewLeased(tb, nil)
	v := c.Open(tb, func(o *vfs.Options) {
		o.Meta = s
		if change != nil {
			change(o)
		}
	})
	for range 1000 {
		if _, ok := s.ExclusiveEra(); ok {
			return v, s
		}
		time.Sleep(time.Millisecond)
	}
	tb.Fatal("no leases")
	return v, s
}

var _ session.SharedLeases = (*Leased)(nil)
var _ session.SharedLeases = (*metaclient.Session)(nil)

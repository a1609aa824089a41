package fuse

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// A daemon has lost a lock, and crashes after any record while it sets the fenced changes aside.
// The next daemon inherits a live session, but changes nothing that the lock protected.
func TestCrashWhileFencedChangesGoAside(t *testing.T) {
	for records, crashed := 1, true; crashed && !t.Failed(); records++ {
		synctest.Test(t, func(t *testing.T) { crashed = crashWhileFenced(t, records) })
	}
}

func crashWhileFenced(t *testing.T, records int) (crashed bool) {
	p, f := withSyncedFile(t)
	m, ctx := p.m, t.Context()
	d, v := m.daemon(), m.daemon().fs.volume
	sure(0, errors.Join(p.write(f, 0, []byte("synced"), 0), p.fsync(f), p.toggleLock(f)))
	sure(0, errors.Join(p.truncate(f, 6), p.truncate(f, 6), p.fsync(f), p.truncate(f, 2), p.write(f, 2, []byte("late"), 0)))
	if st := v.Stats(); st.Journal.Records == 0 || st.DirtyBytes == 0 {
		t.Fatalf("nothing is pending: %+v", st)
	}
	m.roundTrip.Store(int64(6 * time.Second))
	time.Sleep(5 * time.Second)
	s := m.c.NewLeased(t, func(o *metaclient.Options) { o.Node = 2 })
	other := m.c.Open(t, func(o *vfs.Options) { o.Meta = s })
	sure(0, other.SetLock(ctx, f.ino, filelock.Lock{Kind: filelock.Posix, Owner: 2, Write: true, End: toEnd}, false))
	m.roundTrip.Store(0)
	time.Sleep(10 * time.Second)

	next := sure(metaclient.Open(ctx, metaclient.Options{
		Local: d.leader, Node: 1, Level: func() wire.Level { return wire.Newest }, Clock: func() time.Duration { return 0 },
	}))
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_ = d.session.Close(ended) // it has expired
	d.session = next
	d.ledger.Watch(func() {
		records--
		if records == 0 {
			d.crash(copyOf(d.ledger.File()))
		}
	})
	err := d.run(func() error {
		handover.To(d.ledger).Session(next)
		return errors.Join(v.Reset(ctx, next), v.Drain(ctx))
	})
	crashed = err == errCrashed
	if crashed {
		err = m.restart()
	}
	sure(0, err)
	files := vfstest.OverVolume(other)
	if got := vfstest.ReadFile(t, files, "home/f"); string(got) != "synced" {
		t.Errorf("the file has %q", got)
	}
	if len(m.daemon().fs.volume.LostWrites()) == 0 {
		t.Error("no loss is reported")
	}
	if _, err := files.Stat(".conflicts"); err != nil && !crashed {
		t.Errorf("no copy is kept: %v", err)
	}
	return crashed
}

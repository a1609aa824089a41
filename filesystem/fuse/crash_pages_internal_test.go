package fuse

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// dirtyPage is a kernel with one changed page of a mapping. It gives the page up only when asked.
type dirtyPage struct {
	f       *modelHandle
	stalled chan struct{} // no drop ends before it is closed
	locked  chan struct{} // the page's lock; a mutex would stop the virtual clock
	gone    bool
}

// attach is simSetup.mounted.
func (k *dirtyPage) attach(d *simDaemon) {
	drop := func(ctx context.Context, ino honeyant.Ino) error {
		select {
		case <-k.stalled:
		case <-ctx.Done():
			return ctx.Err()
		}
		if ino == k.f.ino && !d.dead.Load() {
			k.writeBack(d)
		}
		return nil
	}
	d.fs.volume.KeepPages(func(ctx context.Context, ino honeyant.Ino, _ bool) error { return drop(ctx, ino) }, drop)
}

func (k *dirtyPage) writeBack(d *simDaemon) {
	k.locked <- struct{}{}
	defer func() { <-k.locked }()
	if k.gone {
		return
	}
	in := gofuse.WriteIn{InHeader: gofuse.InHeader{NodeId: uint64(k.f.ino)}, Fh: k.f.fh, Size: 3, WriteFlags: gofuse.WRITE_CACHE}
	d.fs.Write(nil, &in, []byte("old"))
	k.gone = !d.dead.Load()
}

// withDirtyPage leaves a page that was changed under a delegated lock, which is released.
func withDirtyPage(t *testing.T) (*program, *dirtyPage) {
	p, f := withSyncedFile(t)
	sure(0, errors.Join(p.write(f, 0, []byte("..."), 0), p.fsync(f)))
	for range 6 {
		sure(0, p.toggleLock(f))
	}
	if list, noted := handover.LoadLocks(p.m.daemon().ledger).ByFile[f.ino]; !noted || len(list) > 0 {
		t.Fatalf("no delegation is left: %v", list)
	}
	k := &dirtyPage{f: f, stalled: make(chan struct{}), locked: make(chan struct{}, 1)}
	p.m.mounted = k.attach
	k.attach(p.m.daemon())
	return p, k
}

// nextHolder takes the lock on another machine, and writes "new". It returns what it found.
func nextHolder(t *testing.T, m *simMachine, ino honeyant.Ino) (other *vfs.Volume, seen string) {
	s := m.c.NewLeased(t, func(o *metaclient.Options) { o.Node = 2 })
	other = m.c.Open(t, func(o *vfs.Options) { o.Meta = s })
	ctx, lock := t.Context(), filelock.Lock{Kind: filelock.Posix, Owner: 2, Write: true, End: toEnd}
	sure(0, other.SetLock(ctx, ino, lock, true))
	seen = string(vfstest.ReadFile(t, vfstest.OverVolume(other), "home/f"))
	f := sure(other.Open(ctx, ino, vfs.OpenFlags{Write: true, Sync: true}))
	sure(f.WriteAt(ctx, []byte("new"), 0, vfs.WriteFlags{}))
	sure(0, errors.Join(other.Unlock(ctx, ino, lock), f.Release(ctx, 0)))
	return other, seen
}

// expectStalePage lets the kernel write its page back at last. The file must not take it.
func expectStalePage(t *testing.T, p *program, k *dirtyPage, other *vfs.Volume) {
	t.Helper()
	d := p.m.daemon()
	d.ledger.Watch(nil)
	locked := make(chan error, 1)
	go func() {
		locked <- d.fs.volume.SetLock(t.Context(), k.f.ino, filelock.Lock{Kind: filelock.Posix, Owner: programOwner, Write: true, End: toEnd}, true)
	}()
	time.Sleep(time.Second)
	if len(locked) > 0 {
		t.Error("a lock is granted while the kernel has the stale page")
	}
	close(k.stalled)
	sure(0, <-locked)
	k.writeBack(d)
	if p.fsync(k.f) == nil {
		t.Error("fsync reports no loss")
	}
	if got := vfstest.ReadFile(t, vfstest.OverVolume(other), "home/f"); string(got) != "new" {
		t.Errorf("the file has %q", got)
	}
	if stale := handover.Load(d.ledger, nil).StalePages; len(stale) > 0 {
		t.Errorf("the next daemon would refuse new pages of %v", stale)
	}
}

// The daemon lives through the loss of its delegation. It may crash under its next session, before
// the kernel has dropped the page.
func TestAStalePageOfAnExpiredSession(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p, k := withDirtyPage(t)
			m, d, ctx := p.m, p.m.daemon(), t.Context()
			m.roundTrip.Store(int64(6 * time.Second))
			time.Sleep(5 * time.Second)
			other, _ := nextHolder(t, m, k.f.ino)
			m.roundTrip.Store(0)
			time.Sleep(10 * time.Second)

			next := sure(metaclient.Open(ctx, metaclient.Options{
				Local: d.leader, Node: 1, Level: func() wire.Level { return wire.Newest }, Clock: func() time.Duration { return 0 },
			}))
			ended, cancel := context.WithCancel(ctx)
			cancel()
			_ = d.session.Close(ended) // it has expired
			d.session = next
			handover.To(d.ledger).Session(next)
			sure(0, d.fs.volume.Reset(ctx, next))
			if crashes {
				d.crash(copyOf(d.ledger.File()))
				sure(0, m.restart())
			}
			expectStalePage(t, p, k, other)
		})
	}
}

// The delegation is lost while no daemon runs. The next one crashes after any record.
func TestCrashWhileAPageIsStale(t *testing.T) {
	for records, crashed := 1, true; crashed && !t.Failed(); records++ {
		synctest.Test(t, func(t *testing.T) {
			p, k := withDirtyPage(t)
			m, d := p.m, p.m.daemon()
			d.crash(copyOf(d.ledger.File()))
			time.Sleep(5 * time.Second)
			other, _ := nextHolder(t, m, k.f.ino)
			m.crashes = []crashPoint{{records: records}}
			sure(0, m.restart())
			crashed = len(m.daemons) > 2
			if !crashed { // the last round: the one after it inherits a live session
				m.daemon().crash(copyOf(m.daemon().ledger.File()))
				sure(0, m.restart())
			}
			expectStalePage(t, p, k, other)
		})
	}
}

// The session lives, so the page must be stored before the delegation ends.
func TestAnInheritedDelegationWaitsForItsPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, k := withDirtyPage(t)
		m, d := p.m, p.m.daemon()
		d.crash(copyOf(d.ledger.File()))
		close(k.stalled)
		m.mounted = func(d *simDaemon) {
			time.Sleep(time.Second) // a slow takeover
			k.attach(d)
		}
		sure(0, m.restart())
		if _, seen := nextHolder(t, m, k.f.ino); seen != "old" {
			t.Errorf("the next holder reads %q", seen)
		}
		sure(0, p.fsync(k.f))
	})
}

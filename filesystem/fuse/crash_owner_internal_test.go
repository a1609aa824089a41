package fuse

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// A daemon crashes with a journal, written bytes and an open file. The next one stores them only if
// the tree was not taken meanwhile, even if the new owner has changed nothing and is gone again.
func TestCrashOfAnOwner(t *testing.T) {
	for name, taken := range map[string]bool{"it keeps the tree": false, "the tree is taken": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, f := withSyncedFile(t)
				m, ctx := p.m, t.Context()
				s := m.c.NewLeased(t, func(o *metaclient.Options) { o.Node = 2 })
				other := m.c.Open(t, func(o *vfs.Options) { o.Meta = s })
				for _, idle := range m.c.Leader.Sessions() { // m.other would keep node 1 alive
					if idle.Node == 1 && idle.ID != m.daemon().session.ID() {
						sure(m.c.Leader.Direct().Do(ctx, &meta.CloseSession{Session: idle.ID}))
					}
				}
				take := func(v *vfs.Volume) { sure(vfs.OwnersOf(v).Take(ctx, p.home, "", false)) }
				restart := func(absent func()) {
					m.absent = absent
					m.daemon().crash(copyOf(m.daemon().ledger.File()))
					sure(0, m.restart())
				}
				take(m.daemon().fs.volume)
				sure(0, errors.Join(p.truncate(f, 0), p.truncate(f, 0), p.fsync(f), p.truncate(f, 2), p.write(f, 0, []byte("old"), 0)))
				if st := m.daemon().fs.volume.Stats(); st.Journal.Records == 0 || st.DirtyBytes == 0 {
					t.Fatalf("nothing is pending: %+v", st)
				}
				if !taken {
					restart(func() {})
					sure(0, errors.Join(p.write(f, 3, []byte("er"), 0), p.fsync(f)))
					if got := vfstest.ReadFile(t, vfstest.OverVolume(other), "home/f"); string(got) != "older" {
						t.Errorf("the file has %q", got)
					}
					return
				}
				restart(func() {
					time.Sleep(3 * time.Second)
					take(other)
					sure(0, vfs.OwnersOf(other).Release(ctx, p.home, 0))
				})
				take(m.daemon().fs.volume)
				for range 2 {
					for _, err := range []error{p.write(f, 0, []byte("old"), 0), p.write(f, 0, []byte("old"), 0), p.fsync(f)} {
						if !errors.Is(err, syscall.EIO) {
							t.Errorf("the old descriptor: %v", err)
						}
					}
					restart(func() {})
				}
				if got := vfstest.ReadFile(t, vfstest.OverVolume(other), "home/f"); len(got) > 0 {
					t.Errorf("the journal or the bytes have arrived: %q", got)
				}
			})
		})
	}
}

package vfs_test

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

// quotaRig is three machines, and a directory q with a quota.
type quotaRig struct {
	t  *testing.T
	c  *vfstest.Cluster
	v  [3]*vfs.Volume
	s  [3]*vfstest.Leased
	fs [3]vfstest.FS
	q  honeyant.Ino
}

func withQuota(t *testing.T, limit record.Amount, test func(r *quotaRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &quotaRig{t: t, c: vfstest.NewSyncLogCluster(t, 3, 1<<30)}
		r.c.SlowCommits(time.Millisecond)
		for n := range r.v {
			r.v[n], r.s[n] = r.c.OpenLeased(t, nil)
			r.fs[n] = vfstest.OverVolume(r.v[n])
		}
		r.want(nil, r.fs[0].Mkdir("q"))
		r.q = r.set("q", limit)
		test(r)
		for _, v := range r.v {
			r.want(nil, v.Sync(t.Context())) // nothing was refused after it was acknowledged
		}
		time.Sleep(5 * time.Second)
		r.want(nil, metatest.Sound(r.c.State()))
	})
}

func (r *quotaRig) want(want, err error) {
	r.t.Helper()
	if !errors.Is(err, want) {
		r.t.Errorf("got %v, want %v", err, want)
	}
}

func (r *quotaRig) set(dir string, limit record.Amount) honeyant.Ino {
	a, err := r.fs[1].Stat(dir)
	r.want(nil, err)
	_, err = r.c.Leader.Direct().Do(r.t.Context(), &meta.SetQuota{Volume: honeyant.MainVolume, Ino: a.Ino, Limit: limit})
	r.want(nil, err)
	time.Sleep(time.Second)
	return a.Ino
}

// grow adds to a file. Only open and write may fail.
func (r *quotaRig) grow(n int, name string, flag, size int) error {
	f, err := r.fs[n].Open(name, os.O_CREATE|os.O_WRONLY|flag)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(make([]byte, size), 0)
	r.want(nil, f.Close())
	return err
}

func TestQuotaIsExactAcrossMachines(t *testing.T) {
	for name, c := range map[string]struct {
		limit      record.Amount
		path       string
		flag, size int
	}{
		"files":   {record.Amount{Files: 203}, "q/%d/%d", 0, 10},
		"bytes":   {record.Amount{Bytes: 200 * 30_000}, "q/%d/%d", 0, 30_000},
		"one dir": {record.Amount{Bytes: 200 * 100}, "q/%d-%d", 0, 100},
		"one log": {record.Amount{Bytes: 200 * 5000}, "q/log%.0T%.0T", os.O_APPEND, 5000},
	} {
		t.Run(name, func(t *testing.T) {
			withQuota(t, c.limit, func(r *quotaRig) {
				var done atomic.Int64
				var wg sync.WaitGroup
				for n := range r.fs {
					r.want(nil, r.fs[n].Mkdir(fmt.Sprint("q/", n)))
				}
				for w := range 6 {
					wg.Go(func() {
						for i := w; i < 6000; i += 6 {
							if err := r.grow(w%3, fmt.Sprintf(c.path, w%3, i), c.flag, c.size); err != nil {
								r.want(honeyant.Quota, err)
								return
							}
							done.Add(1)
						}
					})
				}
				if wg.Wait(); done.Load() != 200 {
					r.t.Errorf("%d calls succeeded, want 200", done.Load())
				}
			})
		})
	}
}

func TestQuotaLimitsEveryWayToGrow(t *testing.T) {
	withQuota(t, record.Amount{Bytes: 1 << 20}, func(r *quotaRig) {
		a, ctx := r.fs[0], r.t.Context()
		r.want(nil, r.grow(1, "q/idle", 0, 1)) // its machine keeps credit that the next call needs
		r.want(nil, r.grow(0, "q/big", 0, 1<<20-1))
		r.want(nil, r.grow(2, "q/big", 0, 5000)) // overwriting is free
		r.want(honeyant.Quota, r.grow(2, "q/idle", 0, 2))
		if s, err := r.v[2].StatFSAt(ctx, r.q); err != nil || s.TotalBytes != 1<<20 || s.AvailBytes != 0 {
			r.t.Errorf("df: %+v, %v", s, err)
		}

		rw := vfs.OpenFlags{Read: true, Write: true}
		_, f, err := r.v[0].Create(ctx, vfs.NewNode{Parent: r.q, Name: "new", Mode: 0o600}, rw, true)
		r.want(nil, err)
		_, big, err := r.v[0].Create(ctx, vfs.NewNode{Parent: r.q, Name: "big"}, rw, false)
		r.want(nil, err)
		_, err = r.v[0].SetAttr(ctx, &meta.SetAttr{Ino: f.Ino(), Valid: meta.SetSize, Size: 1})
		r.want(honeyant.Quota, err)
		r.want(honeyant.Quota, f.Allocate(ctx, 0, 0, 1))
		_, err = big.CopyRange(ctx, 0, f, 0, 1<<19)
		r.want(honeyant.Quota, err)
		r.want(nil, errors.Join(f.Release(ctx, 0), big.Release(ctx, 0), a.Mkdir("dir"), a.Mkdir("q/sub"), r.grow(0, "dir/f", 0, 50_000)))
		r.want(honeyant.Quota, a.Rename("dir/f", "q/sub/f"))
		r.want(honeyant.Quota, a.Rename("dir", "q/dir"))
		r.want(honeyant.CrossDevice, a.Link("dir/f", "q/f"))

		r.want(nil, r.fs[1].Remove("q/big"))
		r.want(nil, a.Rename("dir/f", "q/sub/f"))
		r.want(nil, r.grow(2, "q/rest", 0, 1<<20-50_001))
		r.set("q", record.Amount{})
		r.want(nil, r.grow(2, "q/free", 0, 2<<20))
	})
}

func TestQuotaCountsWhatIsThereAndNeverTakesBack(t *testing.T) {
	withQuota(t, record.Amount{Files: 1e6}, func(r *quotaRig) {
		r.want(nil, r.fs[0].Mkdir("q/inner"))
		before := r.s[0].All()
		for n := range 700 {
			r.want(nil, r.grow(0, fmt.Sprint("q/inner/", n), 0, 100))
		}
		if calls := r.s[0].All() - before; calls > 20 {
			r.t.Errorf("700 files took %d calls to the leader", calls)
		}
		inner := r.set("q/inner", record.Amount{Files: 5, Bytes: 5})
		if s, err := r.v[2].StatFSAt(r.t.Context(), inner); err != nil || s.Files != 700 || s.UsedBytes != 70_000 {
			r.t.Errorf("df: %+v, %v", s, err)
		}
		r.want(honeyant.Quota, r.fs[0].Mkdir("q/inner/more"))
		r.want(nil, errors.Join(r.fs[0].Remove("q/inner/1"), r.fs[0].Rename("q/inner/2", "q/inner/3"), r.fs[0].Mkdir("q/more")))

		r.want(nil, r.grow(1, "outside", 0, 100))
		if n := r.s[1].Calls[meta.CodeReserveQuota].Load() + r.s[1].Calls[meta.CodeGetQuotas].Load(); n != 0 {
			r.t.Errorf("%d calls about quotas outside of them", n)
		}
	})
}

package vfs_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta"
)

// A keeping mount keeps attributes as a kernel does: until they run out, its own program changes
// the file, or the volume says so.
type keepingMount struct {
	v       *vfs.Volume
	through func(context.Context) context.Context

	mu    sync.Mutex // guards below
	kept  map[honeyant.Ino]keptAttr
	drops int
}

type keptAttr struct {
	attr  honeyant.Attr
	until time.Time
}

func newKeepingMount(v *vfs.Volume) *keepingMount {
	m := &keepingMount{v: v, kept: map[honeyant.Ino]keptAttr{}}
	m.through, _ = v.Keep(func(_ context.Context, inos []honeyant.Ino, _ metacache.Cause) { m.drop(inos) })
	return m
}

func (m *keepingMount) drop(inos []honeyant.Ino) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drops++
	if inos == nil {
		clear(m.kept)
	}
	for _, ino := range inos {
		delete(m.kept, ino)
	}
}

// stat is stat(2).
func (m *keepingMount) stat(t *testing.T, ino honeyant.Ino) honeyant.Attr {
	t.Helper()
	m.mu.Lock()
	k, drops := m.kept[ino], m.drops
	m.mu.Unlock()
	if time.Now().Before(k.until) {
		return k.attr
	}
	a, err := m.v.GetAttr(m.through(bg), ino)
	if err != nil {
		t.Error(err)
		return a
	}
	if left := m.v.AttrLease(&a); left > 0 {
		m.mu.Lock()
		if m.drops == drops {
			m.kept[ino] = keptAttr{a, time.Now().Add(left)}
		}
		m.mu.Unlock()
	}
	return a
}

// change does something random to the file of f.
func (m *keepingMount) change(t *testing.T, f *vfs.File, rng *rand.Rand) (what string) {
	const room = 300_000
	off, n := rng.Int64N(room), 1+rng.Int64N(1<<rng.IntN(18))
	ctx, err := m.through(bg), error(nil)
	switch rng.IntN(7) {
	case 6: // more extents than are cut at once
		what = "scatter"
		for at := off; at < off+600*400 && err == nil; at += 400 {
			_, err = f.WriteAt(ctx, []byte("x"), at, vfs.WriteFlags{})
		}
	case 0, 1:
		what = "write"
		_, err = f.WriteAt(ctx, pattern(int(n), int(off)), off, vfs.WriteFlags{})
	case 2:
		what = "punch"
		err = f.Allocate(ctx, vfs.FallocPunchHole|vfs.FallocKeepSize, off, n)
	case 3:
		what = "zero"
		err = f.Allocate(ctx, vfs.FallocZeroRange, off, n)
	case 4:
		what = "allocate"
		err = f.Allocate(ctx, uint32(rng.IntN(2))*vfs.FallocKeepSize, off, n)
	case 5:
		what, n = "truncate", 0
		_, err = m.v.SetAttr(ctx, &meta.SetAttr{Ino: f.Ino(), Valid: meta.SetSize, Size: uint64(off)})
	}
	if err != nil {
		t.Errorf("%s %d+%d: %v", what, off, n, err)
	}
	m.drop([]honeyant.Ino{f.Ino()}) // the kernel knows that it has changed
	return fmt.Sprintf("%s %d+%d", what, off, n)
}

// Whatever is written, punched, allocated and cut on several nodes, all tell the same attributes
// when it is quiet, and the right blocks. HONEYANT_SEED repeats a history.
func TestAllNodesTellTheSameBlocks(t *testing.T) {
	runs := 10
	if testing.Short() {
		runs = 1
	}
	for _, seed := range seedtest.Several(t, runs) {
		synctest.Test(t, func(t *testing.T) { sameBlocks(t, seed) })
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func sameBlocks(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
	var mounts []*keepingMount
	for range 3 {
		v, _ := c.OpenLeased(t, nil)
		mounts = append(mounts, newKeepingMount(v))
	}
	ino := save(t, mounts[0].v, honeyant.RootIno, "f", nil)
	lookup(t, mounts[1].v, honeyant.RootIno, "f")
	for range 40 {
		var mu sync.Mutex // guards done
		var done []string
		var users sync.WaitGroup
		first, together := rng.IntN(3), rng.IntN(2) == 0
		for n := range 1 + rng.IntN(2) { // one node, or two, after each other or at the same time
			m, rng := mounts[(first+n)%3], rand.New(rand.NewPCG(rng.Uint64(), 2))
			users.Go(func() {
				f, err := m.v.Open(m.through(bg), ino, vfs.OpenFlags{Read: true, Write: true})
				if err != nil {
					t.Error(err)
					return
				}
				for range 1 + rng.IntN(6) {
					what := m.change(t, f, rng)
					mu.Lock()
					done = append(done, what)
					mu.Unlock()
					if rng.IntN(2) == 0 {
						m.stat(t, ino)
					}
					time.Sleep(time.Duration(rng.ExpFloat64() * float64([]time.Duration{0, time.Millisecond, 300 * time.Millisecond}[rng.IntN(3)])))
				}
				if rng.IntN(4) > 0 {
					m.stat(t, ino)
				}
				if err := errors.Join(f.Flush(bg, 0), f.Release(bg, 0)); err != nil {
					t.Error(err)
				}
			})
			if !together {
				users.Wait()
			}
		}
		users.Wait()
		time.Sleep(3 * time.Second)
		same(t, c, mounts, ino, rng, done)
		if t.Failed() {
			return
		}
	}
}

func same(t *testing.T, c *vfstest.Cluster, mounts []*keepingMount, ino honeyant.Ino, rng *rand.Rand, done []string) {
	t.Helper()
	var told []honeyant.Attr
	for _, n := range rng.Perm(len(mounts)) {
		told = append(told, mounts[n].stat(t, ino))
	}
	for _, m := range mounts {
		told = append(told, m.stat(t, ino))
	}
	truth, err := meta.Do(bg, c.Leader.Direct(), &meta.GetAttr{Volume: honeyant.MainVolume, Ino: ino})
	if err != nil {
		t.Fatal(err)
	}
	told = append(told, truth.Attr)
	for i := range told {
		told[i].Version = 0 // nobody is told of it
	}
	if len(slices.Compact(slices.Clone(told))) > 1 {
		t.Errorf("after %v:", done)
		for _, a := range told {
			t.Errorf("%+v", a)
		}
	}
}

package vfs_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// A machine that keeps evicting what it holds loses none of its changes, whatever they are.
func TestEvictionLosesNoChange(t *testing.T) {
	seeds := uint64(200)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
			v, _ := c.OpenLeased(t, func(o *vfs.Options) {
				o.JournalMemory, o.FlushInterval = 100_000<<(seed%2), 100*time.Millisecond
			})
			c.SlowCommits(40 * time.Millisecond)
			top := &treeNode{ino: mkdir(t, v, honeyant.RootIno, "top"), children: map[string]*treeNode{}}
			g := &treeChurn{t: t, v: v, r: rand.New(rand.NewPCG(seed, 0)), dirs: []*treeNode{top}}
			for n := range 3000 {
				g.step(n)
				time.Sleep(100 * time.Microsecond)
			}
			if err := v.Sync(bg); err != nil {
				t.Error(err)
			}
			if s := v.Stats().Journal; s.Lost > 0 || s.Held > (len(g.dirs)+len(g.files))/2 {
				t.Fatalf("%d changes are lost, %d inodes are held", s.Lost, s.Held)
			}
			other, _ := c.OpenLeased(t, nil)
			top.check(t, other)
		})
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// A removed file takes no more changes, also if its lease came without its extents. The leader
// would refuse them, and a sync would report that as a loss.
func TestRemovedFileWithoutExtentsIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		a := c.Open(t, nil)
		b, _ := c.OpenLeased(t, nil)
		d := mkdir(t, a, honeyant.RootIno, "d")
		var inos []honeyant.Ino
		for n := range 20 { // enough for bulk work
			inos = append(inos, save(t, a, d, fmt.Sprint("f", n), pattern(8<<10, n)))
		}
		for n, ino := range inos {
			if err := b.Unlink(bg, d, fmt.Sprint("f", n)); err != nil {
				t.Fatal(err)
			}
			_, err := b.SetAttr(bg, &meta.SetAttr{Ino: ino, Valid: meta.SetMode, Mode: 0o600})
			if honeyant.KindOf(err) != honeyant.NotExist {
				t.Errorf("chmod of the removed file %d: %v", n, err)
			}
		}
		if err := b.Sync(bg); err != nil {
			t.Error(err)
		}
	})
}

// A sync does not wait for an eviction. Changes do once they outrun it, so memory stays bounded.
func TestSyncPassesAnEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memory, returnTime = 1 << 20, 3 * time.Second
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, s := c.OpenLeased(t, func(o *vfs.Options) { o.JournalMemory = memory })
		var returning atomic.Bool
		slow := func([]lease.OpenFile) { returning.Store(true); time.Sleep(returnTime) }
		s.Returning.Store(&slow)
		made := 0
		fill := func() {
			made++
			dir := mkdir(t, v, honeyant.RootIno, fmt.Sprint("d", made))
			for n := range 100 {
				save(t, v, dir, fmt.Sprint("f", n), nil)
			}
			if err := v.Sync(bg); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		for !returning.Load() {
			fill()
		}
		began := time.Now()
		if fill(); time.Since(began) > 0 {
			t.Errorf("changes and their sync waited for %v", time.Since(began))
		}
		for range 200 {
			if fill(); v.Stats().Journal.Memory > 3*memory {
				t.Fatalf("%d bytes are held", v.Stats().Journal.Memory)
			}
		}
		s.Returning.Store(nil)
	})
}

// treeNode is the model of a name.
type treeNode struct {
	parent   *treeNode
	name     string
	ino      honeyant.Ino
	data     []byte
	children map[string]*treeNode // nil for a file
}

func (n *treeNode) moveTo(dir *treeNode, name string) *treeNode {
	if n.parent != nil {
		delete(n.parent.children, n.name)
	}
	n.parent, n.name, dir.children[name] = dir, name, n
	return n
}

func (n *treeNode) within(dir *treeNode) bool { return n != nil && (n == dir || n.parent.within(dir)) }

func (n *treeNode) check(t *testing.T, v *vfs.Volume) {
	var got []string
	for _, entry := range names(t, v, n.ino) {
		got = append(got, first(entry))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(maps.Keys(n.children))) {
		t.Fatalf("%s has %v, want %v", n.name, got, slices.Sorted(maps.Keys(n.children)))
	}
	for name, child := range n.children {
		if child.children != nil {
			child.check(t, v)
		} else {
			sees(t, v, n.ino, name, child.data)
		}
	}
}

// treeChurn makes random changes that must succeed.
type treeChurn struct {
	t           *testing.T
	v           *vfs.Volume
	r           *rand.Rand
	dirs, files []*treeNode
}

// pick returns the index of a node. Most are recent, so that the changes stay local.
func (g *treeChurn) pick(of []*treeNode) int {
	if g.r.IntN(500) == 0 {
		return g.r.IntN(len(of))
	}
	return len(of) - 1 - g.r.IntN(min(len(of), 6))
}

func (g *treeChurn) step(n int) {
	t, v, name, dir := g.t, g.v, fmt.Sprint("n", n), g.dirs[g.pick(g.dirs)]
	var err error
	switch kind := g.r.IntN(100); {
	case kind < 5:
		if g.r.IntN(4) == 0 { // a new branch keeps the tree shallow
			dir = g.dirs[0]
		}
		made := &treeNode{ino: mkdir(t, v, dir.ino, name), children: map[string]*treeNode{}}
		g.dirs = append(g.dirs, made.moveTo(dir, name))
	case kind < 8:
		if moved := g.dirs[g.pick(g.dirs)]; !dir.within(moved) {
			err = g.rename(moved, dir, name)
		}
	case kind < 75 || len(g.files) == 0:
		data := pattern(g.r.IntN(1<<g.r.IntN(14)), n)
		made := &treeNode{ino: save(t, v, dir.ino, name, data), data: data}
		g.files = append(g.files, made.moveTo(dir, name))
	case kind < 83:
		err = g.rename(g.files[g.pick(g.files)], dir, name)
	case kind < 88:
		file := g.files[g.pick(g.files)]
		_, err = v.Link(bg, file.ino, dir.ino, name)
		g.files = append(g.files, (&treeNode{ino: file.ino, data: file.data}).moveTo(dir, name))
	case kind < 93:
		_, err = v.SetAttr(bg, &meta.SetAttr{Ino: g.files[g.pick(g.files)].ino, Valid: meta.SetMode, Mode: 0o600})
	default:
		i := g.pick(g.files)
		file := g.files[i]
		err = v.Unlink(bg, file.parent.ino, file.name)
		delete(file.parent.children, file.name)
		g.files = slices.Delete(g.files, i, i+1)
	}
	if err != nil {
		t.Fatalf("step %d: %v", n, err)
	}
}

func (g *treeChurn) rename(n, to *treeNode, name string) error {
	op := &meta.Rename{OldParent: n.parent.ino, OldName: n.name, NewParent: to.ino, NewName: name}
	n.moveTo(to, name)
	return g.v.Rename(bg, op)
}

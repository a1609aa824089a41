package vfs_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/rpctest"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// Programs work without fsync while their machine loses requests, replies, leases and sessions.
// Another machine only reads. No call fails, and each change takes effect exactly once.
func TestHiccupsLoseNothing(t *testing.T) {
	rounds := 40
	if testing.Short() {
		rounds = 2
	}
	for _, seed := range seedtest.Several(t, rounds) {
		t.Logf("seed %d", seed)
		synctest.Test(t, func(t *testing.T) { hiccupRun(t, seed) })
	}
}

func hiccupRun(t *testing.T, seed uint64) {
	s := &silence{T: t, c: vfstest.NewSyncLogCluster(t, 2, 1<<30)}
	server := metaclient.NewServer(metaclient.ServerOptions{Leader: func() (*meta.Leader, bool) { return s.c.Leader, true }})
	road := rpctest.NewRoad(rpctest.Within(1, server), 10*time.Millisecond, 100, seed, 0)
	s.start(func(o *metaclient.Options) {
		o.Local, o.Caller, o.Candidates = nil, road, func() []honeyant.NodeID { return []honeyant.NodeID{1} }
	})
	dirs := []honeyant.Ino{mkdir(t, s.a, honeyant.RootIno, "d0"), mkdir(t, s.a, honeyant.RootIno, "d1")}
	programs := make([]*program, 4)
	var over atomic.Bool
	var work sync.WaitGroup
	defer work.Wait()
	defer over.Store(true)
	for id := range programs {
		p := &program{silence: s, id: id, dir: dirs[id%2], rng: rand.New(rand.NewPCG(seed, uint64(id))), files: map[string]string{}}
		programs[id] = p
		work.Go(func() {
			for !over.Load() {
				p.step()
			}
		})
	}
	rng := rand.New(rand.NewPCG(seed, 99))
	for round := range 6 {
		expire := s.bait(fmt.Sprint("bait", round))
		time.Sleep(time.Duration(rng.IntN(3000)) * time.Millisecond)
		length := time.Duration(2000+rng.IntN(6000)) * time.Millisecond
		road.CutFor(length)
		if rng.IntN(4) == 0 {
			changeEpoch(s.c, nil)
		}
		time.Sleep(length - 300*time.Millisecond)
		if round%2 == 0 {
			names(t, s.b, dirs[rng.IntN(2)])
		}
		expire()
		time.Sleep(5 * time.Second)
	}
	over.Store(true)
	work.Wait()
	s.ok(s.a.Sync(bg))
	want := map[string]string{}
	for id, p := range programs {
		for name, data := range p.files {
			want[fmt.Sprintf("d%d/%s", id%2, name)] = data
		}
	}
	s.lostNothing()
	s.has(want)
	countLeases(t, s.c, s.a, s.b)
}

// program changes its own files at random, and knows what they must hold.
type program struct {
	*silence
	id    int
	dir   honeyant.Ino
	rng   *rand.Rand
	files map[string]string
}

func (p *program) step() {
	time.Sleep(time.Duration(p.rng.IntN(80)) * time.Millisecond)
	ctx := context.WithValue(bg, metacache.ThreadKey{}, uint32(p.id+1))
	name, other := fmt.Sprint(p.id, "f", p.rng.IntN(8)), fmt.Sprint(p.id, "f", p.rng.IntN(8))
	data := string(pattern(1+p.rng.IntN([]int{100, 4000, 20_000}[p.rng.IntN(3)]), p.rng.IntN(200)))
	old, exists := p.files[name]
	switch kind := p.rng.IntN(6); {
	case kind == 0 || !exists:
		p.put(ctx, p.a, p.dir, name, data, vfs.OpenFlags{Truncate: true})
		p.files[name] = data
	case kind == 1:
		p.put(ctx, p.a, p.dir, name, data, vfs.OpenFlags{Append: true})
		p.files[name] = old + data
	case kind == 2:
		p.ok(p.a.Rename(ctx, &meta.Rename{OldParent: p.dir, OldName: name, NewParent: p.dir, NewName: other}))
		delete(p.files, name)
		p.files[other] = old
	case kind == 3:
		p.ok(p.a.Unlink(ctx, p.dir, name))
		delete(p.files, name)
	case kind == 4:
		ino := lookup(p, p.a, p.dir, name).Ino
		_, err := p.a.SetAttr(ctx, &meta.SetAttr{Ino: ino, Valid: meta.SetMtime | meta.SetMode, Mode: p.rng.Uint32N(0o777), Mtime: honeyant.Time{Sec: p.rng.Int64N(99)}})
		p.ok(err)
	default:
		sees(p.T, p.a, p.dir, name, []byte(old))
	}
}

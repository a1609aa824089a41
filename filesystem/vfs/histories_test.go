package vfs_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/rpctest"
	"github.com/honeyant/honeyant/internal/seedtest"
)

// node is a machine with a volume, which can lose its power.
type node struct {
	v      *vfs.Volume
	s      *vfstest.Leased
	road   *rpctest.Road
	doomed atomic.Bool // everything is synced before it is answered
	dead   atomic.Bool
}

// Names, attributes and bytes are linearizable over three nodes with leases and journals, each
// alone for a while now and then, over slow and broken ways to the leader, with a quorum that fails
// at times, and machines that lose their power. HONEYANT_SEED repeats a history, as far as
// goroutines that run at the same time allow.
func TestHistoriesAreLinearizable(t *testing.T) {
	for _, seed := range seedtest.Several(t, 2) {
		var h *vfstest.History
		synctest.Test(t, func(t *testing.T) { h = historyRun(t, seed) })
		if h.Check(t); t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func historyRun(t *testing.T, seed uint64) *vfstest.History {
	c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
	start := func(i int, stream uint64) *node {
		n := &node{}
		n.v, n.s, n.road = openOverBoundedRoad(t, c, [2]uint64{seed, stream}, 20*time.Millisecond, 20, func(o *vfs.Options) { o.TakeNames = i }) // 0: as many as fit
		return n
	}
	var mu sync.Mutex // guards nodes
	var nodes, all []*node
	for i := range 3 {
		nodes = append(nodes, start(i, uint64(i)))
	}
	all = append(all, nodes...)
	rng := rand.New(rand.NewPCG(seed, 98))
	// Cuts shorter than leases last. Who is out of touch for longer may keep what it changed though
	// others have looked meanwhile and seen the state before (decision 0015): then the history
	// would not be one.
	begin := func() (end func()) {
		var roads []*rpctest.Road
		for _, n := range nodes {
			roads = append(roads, n.road)
		}
		return trouble(c, roads, rng.Uint64(), 500*time.Millisecond, 400*time.Millisecond)
	}
	end := begin()
	h := vfstest.RunHistory(t, vfstest.HistoryOptions{
		Seed: seed, Nodes: 3, Clients: 2, Phases: 12, Phase: 15 * time.Second, Pause: 40 * time.Millisecond,
		Use: func(i int, do func(vfstest.FS)) bool {
			mu.Lock()
			n := nodes[i]
			mu.Unlock()
			do(vfstest.OverVolume(n.v))
			return (!n.doomed.Load() || n.v.Sync(bg) == nil) && !n.dead.Load()
		},
		Next: func(phase int) {
			if phase%4 != 3 {
				return
			}
			i := rng.IntN(3)
			n := nodes[i]
			n.doomed.Store(true)
			if err := n.v.Sync(bg); err != nil { // what was answered before
				t.Error(err)
			}
			time.Sleep(time.Duration(rng.IntN(1000)) * time.Millisecond)
			end()
			n.dead.Store(true)
			n.road.CutFor(time.Hour)
			gone, cancel := context.WithCancel(bg)
			cancel()
			_ = n.v.Close(gone) // what it had not committed is lost
			next := start(i, uint64(100+phase))
			mu.Lock()
			nodes[i] = next
			mu.Unlock()
			all = append(all, next)
			end = begin()
		},
	})
	end()
	var local, lost, recalls, asked uint64
	for _, n := range all {
		st := n.v.Stats().Journal
		local, recalls, asked = local+st.Local, recalls+st.Recalls, asked+uint64(n.s.All())
		if !n.dead.Load() {
			lost += st.Lost
		}
	}
	t.Logf("seed %d: %d operations carried out under exclusive leases, %d by the leader, %d recalls", seed, local, asked, recalls)
	if lost > 0 {
		t.Errorf("%d changes were lost, though nobody was cut off for longer than leases last", lost)
	}
	if local < asked/25 || recalls == 0 {
		t.Error("too little was done under exclusive leases")
	}
	return h
}

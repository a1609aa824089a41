package vfs_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/rpctest"
	format "github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// openOverRoad opens a volume whose way to the leader is slow at times and can be cut, and waits
// for its leases.
func openOverRoad(t *testing.T, c *vfstest.Cluster, seed [2]uint64, change func(*vfs.Options)) (*vfs.Volume, *vfstest.Leased, *rpctest.Road) {
	t.Helper()
	return openOverBoundedRoad(t, c, seed, 0, 100, change)
}

// openOverBoundedRoad is openOverRoad with the bounds of rpctest.Road, from the first call on:
// where no lease may be lost, none may take as long as a cut, not even one that is under way when
// the volume is opened.
func openOverBoundedRoad(t *testing.T, c *vfstest.Cluster, seed [2]uint64, most time.Duration, slow int, change func(*vfs.Options)) (*vfs.Volume, *vfstest.Leased, *rpctest.Road) {
	t.Helper()
	h := metaclient.NewServer(metaclient.ServerOptions{Leader: func() (*meta.Leader, bool) { return c.Leader, true }})
	r := rpctest.NewRoad(rpctest.Within(1, h), 3*time.Millisecond, slow, seed[0], seed[1])
	r.Most = most
	s := c.NewLeased(t, func(o *metaclient.Options) {
		o.Local, o.Caller, o.Candidates = nil, r, func() []honeyant.NodeID { return []honeyant.NodeID{1} }
		if seed[1] == 2 { // the third machine gets no patches: it has not heard of level 4 yet
			o.Level = func() format.Level { return format.Third }
		}
	})
	v := c.Open(t, func(o *vfs.Options) {
		o.Meta, o.Deadline = s, 30*time.Second
		if change != nil {
			change(o)
		}
	})
	for range 1000 {
		if _, ok := s.Era(); ok {
			return v, s, r
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("no leases")
	return nil, nil, nil
}

// trouble cuts three roads for a while or takes the quorum away (not if c is nil), on average once
// in every, until end is called.
func trouble(c *vfstest.Cluster, roads []*rpctest.Road, seed uint64, every, longest time.Duration) (end func()) {
	over, ended := make(chan struct{}), make(chan struct{})
	rng := rand.New(rand.NewPCG(seed, 99))
	go func() {
		defer close(ended)
		for {
			select {
			case <-over:
				return
			case <-time.After(time.Duration(rng.ExpFloat64() * float64(every))):
			}
			if n := rng.IntN(5); n < 3 {
				if time.Since(roads[n].CutUntil()) > time.Second { // it has had time to come back
					roads[n].CutFor(time.Duration(rng.Int64N(int64(longest))))
				}
			} else {
				c.CutQuorum(true)
				time.Sleep(time.Duration(rng.Int64N(int64(300 * time.Millisecond))))
				c.CutQuorum(false)
			}
		}
	}()
	return func() { close(over); <-ended }
}

// changeEpoch makes the leader begin again without what it had in memory.
func changeEpoch(c *vfstest.Cluster, _ *rpctest.Road) {
	before, _ := c.Leader.Epoch()
	c.CutQuorum(true)
	_, _ = meta.Do(bg, c.Leader.Direct(), &meta.PutSetting{Name: "x", Value: []byte("y")})
	c.CutQuorum(false)
	for {
		if now, ok := c.Leader.Epoch(); ok && now != before {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

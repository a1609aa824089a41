package replica_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/storage/replica"
)

// [P4] A disk that hangs in a write costs a chunk one replica and a bounded wait: wherever it is in
// the chain, and at whichever frame it stops.
func TestWritesHang(t *testing.T) {
	for _, size := range []int{5000, 300_000, 3_000_000} {
		for _, hung := range []honeyant.NodeID{1, 2} {
			for _, from := range []honeyant.NodeID{9, 1} {
				t.Run(fmt.Sprintf("%d/%v/%v", size, hung, from), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						c := newColony(t, 3)
						defer c.end()
						writeAround(c, from, size, 10, 20) // else it would hang while it makes a segment
						thaw := make(chan struct{})
						defer close(thaw)
						c.nodes[hung].disk.Inject(disk.Fault{Op: disk.OpWrite, Pattern: "*.seg", Until: thaw})
						writeAround(c, from, size, storeOf(3-hung), 30)
					})
				})
			}
		}
	}
}

// [P4] A write stops waiting for a hung disk once the map shows its node as down. The healthy
// stores of the chain keep their replicas.
func TestWriteLeavesANodeThatGoesDown(t *testing.T) {
	for _, size := range []int{5000, 3_000_000} {
		for _, hung := range []honeyant.NodeID{1, 2} {
			for _, from := range []honeyant.NodeID{9, 1} {
				t.Run(fmt.Sprintf("%d/%v/%v", size, hung, from), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						c := newColony(t, 3)
						defer c.end()
						writeAround(c, from, size, 10, 20)
						thaw := make(chan struct{})
						defer close(thaw)
						c.nodes[hung].disk.Inject(disk.Fault{Op: disk.OpSync, Until: thaw})
						began := time.Now()
						time.AfterFunc(time.Second, func() { c.down.Store(uint32(hung)) })
						writeAround(c, from, size, storeOf(3-hung), 30)
						within(t, "the write", began, 3*time.Second)
					})
				})
			}
		}
	}
}

// [P4] The same for a local store that hangs in Commit before it looks at its context.
func TestLocalCommitHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 3)
		defer c.end()
		thaw := make(chan struct{})
		defer close(thaw)
		c.nodes[1].store.ChunkStore = deafStore{c.nodes[1].store.ChunkStore, thaw}
		writeAround(c, 1, 5000, 20, 30)
	})
}

// [P4] A node that falls silent is given up in time, also if a chunk that is sent without asking
// does not fit into the socket's buffer.
func TestSilenceWhileTheBufferIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 3)
		defer c.end()
		const size = 500_000
		client := replica.New(replica.Options{Network: c.world.Node(8, addrOf(8)), Map: c.clusterMap, Self: 8, Chain: 2 * size})
		defer client.Close()
		targets := []honeyant.StoreID{10, 20}
		for _, want := range [][]honeyant.StoreID{targets, {20, 30}} {
			id, data := newChunk(size)
			began := time.Now()
			ref, err := client.Write(t.Context(), id, data, targets, upTo(targets, 3))
			if err != nil {
				t.Fatal(err)
			}
			within(t, "the write", began, 3*time.Second)
			c.mustHold(ref, data, want...)
			c.world.Cut(8, 1)
		}
	})
}

// writeAround writes to the first two stores, and expects the chunk in want.
func writeAround(c *colony, from honeyant.NodeID, size int, want ...honeyant.StoreID) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	targets := []honeyant.StoreID{10, 20}
	id, data := newChunk(size)
	began := time.Now()
	ref, err := c.nodes[from].client.Write(ctx, id, data, targets, upTo(targets, 3))
	if err != nil {
		c.t.Fatal(err)
	}
	within(c.t, "the write", began, 15*time.Second)
	c.mustHold(ref, data, want...)
}

type deafStore struct {
	replica.ChunkStore
	thaw <-chan struct{}
}

func (s deafStore) Create(id honeyant.ChunkID, length uint32) (replica.Writer, error) {
	w, err := s.ChunkStore.Create(id, length)
	return deafWriter{w, s.thaw}, err
}

type deafWriter struct {
	replica.Writer
	thaw <-chan struct{}
}

func (w deafWriter) Commit(ctx context.Context) (honeyant.Generation, honeyant.ChunkSum, error) {
	select {
	case <-w.thaw:
	case <-time.After(time.Hour):
	}
	return w.Writer.Commit(ctx)
}

package replica_test

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/storage/disk"
)

// newText is a fresh ID with bytes that compress to a little over half.
func newText() (honeyant.ChunkID, []byte) {
	id, data := newChunk(1_000_001)
	for i := 0; i+1000 < len(data); i += 2000 {
		copy(data[i+1000:], data[i:i+1000])
	}
	return id, data
}

func compressingColony(t *testing.T) *colony {
	c := newColony(t, 4)
	c.zstd.Store(true)
	return c
}

func TestChainForwardsCompressedFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := compressingColony(t)
		defer c.end()
		var sent [2]atomic.Int64
		for i := range sent {
			c.world.Tap(honeyant.NodeID(i+1), honeyant.NodeID(i+2), func(_ rpc.Proto, b []byte) []byte {
				sent[i].Add(int64(len(b)))
				return b
			})
		}
		id, data := newText()
		targets := []honeyant.StoreID{10, 20, 30}
		ref, err := c.client().Write(t.Context(), id, data, targets, nil)
		if err != nil {
			t.Fatal(err)
		}
		c.mustHold(ref, data, targets...)
		for i := range sent {
			if n := int(sent[i].Load()); n < len(data)/2 || n >= len(data) {
				t.Errorf("hop %d sent %d bytes of %d", i+1, n, len(data))
			}
		}
	})
}

// [P3] A store that fails, at any place of the chain, costs the others nothing.
func TestCompressedFramesPassAFailedStore(t *testing.T) {
	for name, fail := range map[string]func(*node){
		"full":        func(n *node) { n.store.full.Store(true) },
		"write error": func(n *node) { n.disk.Inject(disk.Fault{Op: disk.OpWrite, Err: syscall.EIO}) },
	} {
		for victim := honeyant.NodeID(1); victim <= 3; victim++ {
			t.Run(fmt.Sprint(name, "/", victim), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := compressingColony(t)
					defer c.end()
					fail(c.nodes[victim])
					id, data := newText()
					ref, err := c.client().Write(t.Context(), id, data, []honeyant.StoreID{10, 20, 30}, nil)
					if err != nil {
						t.Fatal(err)
					}
					c.mustHold(ref, data, storeOf(victim%3+1), storeOf((victim+1)%3+1))
				})
			})
		}
	}
}

// [P2] A compressed frame that is damaged on its way is not stored, even behind a failed store.
func TestCompressedFrameDamagedOnTheWay(t *testing.T) {
	for _, full := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := compressingColony(t)
			defer c.end()
			c.nodes[2].store.full.Store(full)
			var damaged atomic.Bool
			c.world.Tap(1, 2, func(_ rpc.Proto, b []byte) []byte {
				if len(b) > 5000 && !damaged.Swap(true) {
					b = bytes.Clone(b)
					b[len(b)/2] ^= 4
				}
				return b
			})
			id, data := newText()
			targets := []honeyant.StoreID{10, 20, 30}
			ref, err := c.client().Write(t.Context(), id, data, targets, upTo(targets, 4))
			if err != nil || len(ref.Replicas) < 2 || !damaged.Load() {
				t.Fatalf("%+v, %v; damaged: %v", ref, err, damaged.Load())
			}
			for _, r := range ref.Replicas {
				c.mustHold(honeyant.ChunkRef{ID: id, Sum: ref.Sum, Replicas: []honeyant.Replica{r}}, data, r.Store)
			}
		})
	}
}

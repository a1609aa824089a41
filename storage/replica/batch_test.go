package replica_test

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/replica"
)

// batchOn writes chunks of all kinds of sizes to nodes 1 and 2, and lists 1 first.
func (c *colony) batchOn() (refs []honeyant.ChunkRef, data [][]byte) {
	for _, size := range []int{1, 100, honeyant.FrameSize, 9*honeyant.FrameSize + 1, 5000} {
		id, b := newChunk(size)
		ref, err := c.client().Write(c.t.Context(), id, b, []honeyant.StoreID{10, 20}, nil)
		if err != nil {
			c.t.Fatal(err)
		}
		if ref.Replicas[0].Store != 10 {
			ref.Replicas[0], ref.Replicas[1] = ref.Replicas[1], ref.Replicas[0]
		}
		refs, data = append(refs, ref), append(data, b)
	}
	return refs, data
}

// Whatever is wrong with the first source, the other one serves. Only damage is reported.
func TestCopyAll(t *testing.T) {
	for name, fault := range map[string]func(*colony, []honeyant.ChunkRef){
		"none":        func(*colony, []honeyant.ChunkRef) {},
		"damaged":     func(c *colony, _ []honeyant.ChunkRef) { c.nodes[1].store.corrupt.Store(true) },
		"wrong bytes": func(c *colony, _ []honeyant.ChunkRef) { c.nodes[1].store.lie.Store(true) },
		"cut off":     func(c *colony, _ []honeyant.ChunkRef) { c.world.Cut(1, 3) },
		"one is gone": func(c *colony, refs []honeyant.ChunkRef) { c.nodes[1].real.Delete(c.t.Context(), refs[3].ID, 0) },
	} {
		for _, caller := range []honeyant.NodeID{3, 9} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newColony(t, 3)
					defer c.end()
					refs, data := c.batchOn()
					fault(c, refs)
					client := c.nodes[caller].client
					for i, r := range client.CopyAll(t.Context(), refs, 30) {
						if r.Err != nil {
							t.Fatal(r.Err)
						}
						refs[i].Replicas = []honeyant.Replica{{Store: 30, Generation: r.Generation}}
						c.mustHold(refs[i], data[i], 30)
					}
					if damage := name == "damaged" || name == "wrong bytes"; !damage && len(c.bad) > 0 {
						t.Errorf("reported: %v", c.bad)
					}
					for _, r := range client.DeleteAll(t.Context(), refs[:2], 30) {
						if r.Err != nil {
							t.Error(r.Err)
						}
					}
					for i, r := range client.VerifyAll(t.Context(), refs, 30) {
						if i < 2 && !errors.Is(r.Err, honeyant.NotExist) || i >= 2 && (r.Err != nil || r.Sum != refs[i].Sum) {
							t.Errorf("chunk %d: %+v", i, r)
						}
					}
				})
			})
		}
	}
}

func TestBatchesFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 3)
		defer c.end()
		refs, _ := c.batchOn()
		all := func(kind honeyant.Kind, results []replica.Result) {
			t.Helper()
			for _, r := range results {
				if !errors.Is(r.Err, kind) {
					t.Errorf("%v, want %v", r.Err, kind)
				}
			}
		}
		all(honeyant.Invalid, c.client().DeleteAll(t.Context(), refs, 10))
		c.nodes[3].store.full.Store(true)
		all(honeyant.NoSpace, c.client().CopyAll(t.Context(), refs, 30))
		c.nodes[3].store.full.Store(false)
		c.nodes[1].store.lie.Store(true)
		c.nodes[2].store.corrupt.Store(true)
		all(honeyant.Corrupt, c.client().CopyAll(t.Context(), refs, 30))
		for _, ref := range refs {
			if _, err := c.nodes[3].real.Stat(ref.ID, 0); !errors.Is(err, honeyant.NotExist) {
				t.Errorf("a failed copy is there: %v", err)
			}
		}
	})
}

// A power cut at any step of a batch loses no copy that was reported.
func TestCopyAllSurvivesPowerCuts(t *testing.T) {
	for step, whole := int64(1), false; !whole; step += 3 {
		synctest.Test(t, func(t *testing.T) {
			c := newColony(t, 3)
			defer c.end()
			refs, data := c.batchOn()
			c.nodes[3].disk.CutPower(step)
			results := c.client().CopyAll(t.Context(), refs, 30)
			after := c.nodes[3].disk.Crash(rand.New(rand.NewPCG(uint64(step), 1)))
			c.nodes[3].stop()
			c.start(3, c.world.Node(3, addrOf(3)), after)
			whole = true
			for i, r := range results {
				if whole = whole && r.Err == nil; r.Err == nil {
					refs[i].Replicas = []honeyant.Replica{{Store: 30, Generation: r.Generation}}
					c.mustHold(refs[i], data[i], 30)
				}
			}
		})
		if step > 1000 {
			t.Fatal("the batch never succeeds")
		}
	}
}

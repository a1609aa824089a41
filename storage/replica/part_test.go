package replica_test

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

const frame = honeyant.FrameSize

// writtenOnce is a colony with one chunk in store 10.
func writtenOnce(t *testing.T, compress bool) (*colony, honeyant.ChunkRef, []byte) {
	c := newColony(t, 1)
	c.zstd.Store(compress)
	id, data := newText()
	ref, err := c.client().Write(t.Context(), id, data, []honeyant.StoreID{10}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c, ref, data
}

func TestSmallReadsMoveOnlyTheirBytes(t *testing.T) {
	for _, compress := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c, ref, data := writtenOnce(t, compress)
			defer c.end()
			var sent atomic.Int64
			c.world.Tap(1, 9, func(_ rpc.Proto, b []byte) []byte {
				sent.Add(int64(len(b)))
				return b
			})
			size := len(data)
			for _, r := range [][2]int{{0, 1}, {frame, 4096}, {frame + 77, 4096}, {2*frame - 4096, 4096}, {frame - 1, 2}, {3*frame - 9, frame / 2}, {size - 4096, 4096}, {size - 5000, 1}} {
				c.mustRead(ref, data, r[0], r[1])
				n := int(sent.Swap(0))
				if n > r[1]+48 {
					t.Errorf("compressed %t: %d bytes were sent for %d at %d", compress, n, r[1], r[0])
				}
			}
		})
	}
}

// mustBeDamaged reads 100 bytes, which no replica must deliver.
func (c *colony) mustBeDamaged(what any, ref honeyant.ChunkRef, off int) {
	c.t.Helper()
	if err := c.client().Read(c.t.Context(), ref, make([]byte, 100), uint32(off)); !errors.Is(err, honeyant.Corrupt) {
		c.t.Errorf("damage in %v, read at %d: %v", what, off, err)
	}
}

func TestPartsAreCheckedFromWriterToReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, ref, data := writtenOnce(t, false)
		defer c.end()
		store := c.nodes[1]

		store.store.lie.Store(true) // in the middle of each frame, after the store's own check
		for _, off := range []int{frame, frame + frame/2 - 50, 2*frame - 100} {
			c.mustBeDamaged("the store's memory", ref, off)
		}
		store.store.lie.Store(false)
		if len(c.bad) != 3 {
			t.Errorf("reported as bad: %v", c.bad)
		}

		const message = 16 + 8 + 100
		for i := range message {
			c.world.Tap(1, 9, func(_ rpc.Proto, b []byte) []byte {
				b = bytes.Clone(b)
				b[i] ^= 0x10
				return b
			})
			c.mustBeDamaged(i, ref, frame+1000)
		}
		c.world.Tap(1, 9, nil)
		c.mustRead(ref, data, frame+1000, 100)

		damageOnDisk(t, store, data[frame+1000:][:100])
		for _, off := range []int{frame, frame + 1000, 2*frame - 100} {
			c.mustBeDamaged("the disk", ref, off)
		}
	})
}

// An upgraded store reads only a block, and the reader still checks the writer's CRC of the frame.
func TestPartsComeFromBlocks(t *testing.T) {
	const block = 8 << 10
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 1)
		defer c.end()
		store := c.nodes[1].store
		store.real.EnableBlockCRCs()
		if err := store.real.Upgrade(); err != nil {
			t.Fatal(err)
		}
		id, data := newText()
		ref, err := c.client().Write(t.Context(), id, data, []honeyant.StoreID{10}, nil)
		if err != nil {
			t.Fatal(err)
		}
		for off := frame; off < 2*frame; off += 4096 {
			c.mustRead(ref, data, off, 4096)
			if n := store.partBytes.Swap(0); n != block {
				t.Errorf("the store read %d bytes for the page at %d", n, off)
			}
		}
		store.lie.Store(true) // in the middle of each block
		for _, off := range []int{0, block/2 - 50, block - 100} {
			c.mustBeDamaged("the store's memory", ref, frame+3*block+off)
		}
		store.noParts.Store(true) // now in the middle of each frame
		c.mustBeDamaged("a store without parts", ref, frame)
		store.lie.Store(false)
		c.mustRead(ref, data, 2*frame-100, 4096)
	})
}

// A part that is sound in itself must not pass for another chunk or place.
func TestPartsPassNowhereElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, ref, data := writtenOnce(t, false)
		defer c.end()
		id, _ := newChunk(0)
		twin, err := c.client().Write(t.Context(), id, data, []honeyant.StoreID{10}, nil)
		if err != nil {
			t.Fatal(err)
		}
		var first []byte
		c.world.Tap(1, 9, func(_ rpc.Proto, b []byte) []byte {
			if first == nil {
				first = bytes.Clone(b)
			}
			return first
		})
		c.mustRead(ref, data, 1000, 100)
		c.mustBeDamaged("the chunk", twin, 1000)
		c.mustBeDamaged("the offset", ref, 1001)
		c.mustBeDamaged("the frame", ref, frame+1000)
	})
}

// damageOnDisk changes the first of some bytes where a store has put them.
func damageOnDisk(t *testing.T, n *node, some []byte) {
	f, err := n.disk.Open("000000000001.seg")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	stored := make([]byte, 2<<20)
	_, _ = f.ReadAt(stored, 0) // it may be shorter
	at := bytes.Index(stored, some)
	if at < 0 {
		t.Fatal("the bytes are not in the segment")
	}
	if _, err := f.WriteAt([]byte{^some[0]}, int64(at)); err != nil {
		t.Fatal(err)
	}
}

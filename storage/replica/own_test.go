package replica_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/storage/replica"
)

// hangAfterWrite stores a chunk, and then lets the reads of node 1 hang until thaw is closed.
func hangAfterWrite(c *colony, stores ...honeyant.StoreID) (ref honeyant.ChunkRef, data []byte, thaw chan struct{}) {
	id, data := newChunk(700_000)
	ref, err := c.client().Write(c.t.Context(), id, data, stores, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	thaw = make(chan struct{})
	c.nodes[1].disk.Inject(disk.Fault{Op: disk.OpRead, Until: thaw})
	return ref, data, thaw
}

// [P4] Only the first read waits for the node's own disk.
func TestReadGetsPastOwnDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 2)
		defer c.end()
		ref, data, thaw := hangAfterWrite(c, 10, 20)
		p := make([]byte, 500_000)
		read := func(what string, limit time.Duration) {
			began := time.Now()
			if err := c.nodes[1].client.Read(t.Context(), ref, p, 77); err != nil || !bytes.HasPrefix(data[77:], p) {
				t.Errorf("%s is wrong: %v", what, err)
			}
			within(t, what, began, limit)
			clear(p)
		}
		read("the first read", time.Second)
		time.Sleep(time.Minute)
		read("a later read", 0)
		close(thaw)
		synctest.Wait()
		if !bytes.Equal(p, make([]byte, len(p))) {
			t.Error("the disk has written into the buffer of a read that had returned")
		}
		c.world.Cut(1, 2)
		read("a read from the recovered disk", 0)
		if len(c.bad) > 0 {
			t.Errorf("reported as bad: %v", c.bad)
		}
	})
}

// [P4] The only copy is waited for, until the read's deadline.
func TestOnlyCopyOnOwnDiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 1)
		defer c.end()
		ref, data, thaw := hangAfterWrite(c, 10)
		time.AfterFunc(14*time.Second, func() { close(thaw) })
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		p := make([]byte, len(data))
		began := time.Now()
		if err := c.nodes[1].client.Read(ctx, ref, p, 0); !errors.Is(err, honeyant.Unavailable) {
			t.Errorf("got %v, want Unavailable", err)
		}
		within(t, "the read", began, 5*time.Second)
		if err := c.nodes[1].client.Read(t.Context(), ref, p, 0); err != nil || !bytes.Equal(p, data) {
			t.Errorf("a read that outlasts the stall is wrong: %v", err)
		}
	})
}

// [P4] Only the first write waits for the node's own disk, even if the map still shows it as up.
func TestWriteGetsPastOwnDisk(t *testing.T) {
	for _, op := range []disk.Op{disk.OpWrite, disk.OpSync} {
		t.Run(string(op), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newColony(t, 3)
				defer c.end()
				const size = 3_000_000
				writeAround(c, 1, size, 10, 20)
				thaw := make(chan struct{})
				c.nodes[1].disk.Inject(disk.Fault{Op: op, Until: thaw})
				writeAround(c, 1, size, 20, 30)
				began := time.Now()
				writeAround(c, 1, size, 20, 30)
				within(t, "the second write", began, 0)
				close(thaw)
				id, data := newChunk(size)
				if _, err := c.nodes[1].client.Write(t.Context(), id, data, []honeyant.StoreID{10}, nil); err != nil {
					t.Errorf("a write that has no other store: %v", err)
				}
				time.Sleep(5 * time.Second)
				writeAround(c, 1, size, 10, 20)
			})
		})
	}
}

// BenchmarkOwnRead shows what it costs that a read can leave the disk behind. All is in the page
// cache.
func BenchmarkOwnRead(b *testing.B) {
	dir, err := disk.OpenDir(b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	store, err := chunk.Open(dir, chunk.Options{Capacity: 1 << 30})
	if err != nil {
		b.Fatal(err)
	}
	defer store.Close()
	m := &honeyant.Map{Incarnation: 1}
	client := replica.New(replica.Options{Map: func() *honeyant.Map { return m }, Local: here{10, replica.Wrap(store)}})
	defer client.Close()
	var refs [16]honeyant.ChunkRef
	for i := range refs {
		id, data := newChunk(honeyant.ChunkSize)
		if refs[i], err = client.Write(b.Context(), id, data, []honeyant.StoreID{10}, nil); err != nil {
			b.Fatal(err)
		}
	}
	room := make([]byte, honeyant.ChunkSize)
	for _, size := range []int{4 << 10, 128 << 10, 1 << 20} {
		for _, through := range []string{"store", "client"} {
			b.Run(fmt.Sprintf("%dKiB/%s", size>>10, through), func(b *testing.B) {
				before := processTime(b)
				for i := 0; b.Loop(); i++ {
					ref, off := refs[i%len(refs)], i*size%len(room)
					if through == "store" {
						_, err = store.ReadAt(ref.ID, 0, room[off:off+size], uint32(off))
					} else {
						err = client.Read(b.Context(), ref, room[off:off+size], uint32(off))
					}
					if err != nil {
						b.Fatal(err)
					}
				}
				reportCPU(b, before, size)
			})
		}
	}
}

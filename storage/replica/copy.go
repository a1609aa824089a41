package replica

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
)

// copyTimes is a copy's timeout as a multiple of Patience: it reads, writes and reads back.
const copyTimes = 3

// CopiesAtOnce is how many calls of Copy and CopyAll a node serves at once, at least.
const CopiesAtOnce = 4

// bucketBatch is how much a copy reads from a bucket at once: requests there are slow and billed.
const bucketBatch = 1 << 20

// Copy creates a durable replica in store to. The target pulls the chunk from a good replica of
// ref, commits it, and reads it back from its disk. Errors from the sources are those of Read. The
// target can fail with NoSpace or Unavailable, or with Corrupt if the data does not match ref.Sum.
func (c *Client) Copy(ctx context.Context, ref honeyant.ChunkRef, to honeyant.StoreID) (honeyant.Generation, honeyant.ChunkSum, error) {
	fail := func(err error) (honeyant.Generation, honeyant.ChunkSum, error) {
		return 0, honeyant.ChunkSum{}, honeyant.E("replica.Copy", honeyant.Other, ref.ID.String(), err)
	}
	r := request{op: opCopy, store: to, chunk: ref.ID, ref: ref}
	if err := c.stamp(&r); err != nil {
		return fail(err)
	}
	if c.isBucket(to) {
		return c.copyToBucket(ctx, &r)
	}
	if s, ok := c.o.Local.Store(to); ok {
		if err := admit(s, r.incarnation); err != nil {
			return fail(err)
		}
		gen, sum, err := c.pull(ctx, ref, s)
		if err != nil {
			return fail(err)
		}
		return gen, sum, nil
	}
	h, err := c.locate(to)
	if err != nil {
		return fail(err)
	}
	return c.copyAt(ctx, h, &r)
}

// copyAt asks another node to make a copy.
func (c *Client) copyAt(ctx context.Context, h hop, r *request) (honeyant.Generation, honeyant.ChunkSum, error) {
	fail := func(err error) (honeyant.Generation, honeyant.ChunkSum, error) {
		return 0, honeyant.ChunkSum{}, honeyant.E("replica.Copy", honeyant.Other, r.chunk.String(), err)
	}
	answer, err := c.ask(ctx, h, r, copyTimes*c.o.Patience)
	if err != nil {
		return fail(err)
	}
	all, err := decodeOutcomes(answer, h.node)
	if err != nil {
		return fail(err)
	}
	if len(all) != 1 || all[0].err == nil && all[0].sum != r.ref.Sum {
		return fail(corrupt("the copy's answer"))
	}
	if all[0].err != nil {
		return fail(all[0].err)
	}
	return all[0].generation, all[0].sum, nil
}

// pull copies a chunk into a local store.
func (c *Client) pull(ctx context.Context, ref honeyant.ChunkRef, to ChunkStore) (honeyant.Generation, honeyant.ChunkSum, error) {
	w, err := c.gather(ctx, ref, to)
	if err != nil {
		return 0, honeyant.ChunkSum{}, err
	}
	gen, sum, err := w.Commit(ctx)
	if err != nil {
		return 0, honeyant.ChunkSum{}, err
	}
	sum, err = readBack(ctx, ref, to, gen, sum)
	return gen, sum, err
}

// gather reads a chunk into a new Writer, a few frames at a time. The caller commits that.
func (c *Client) gather(ctx context.Context, ref honeyant.ChunkRef, to ChunkStore) (Writer, error) {
	w, err := to.Create(ref.ID, ref.Sum.Length)
	if err != nil {
		return nil, err
	}
	buf := readPool.Get().(*[readBatch]byte)
	defer readPool.Put(buf)
	batch := buf[:]
	self, _ := c.o.Map().Node(c.o.Self) // a far node pays a long round trip for each read
	if from := c.nearest(ref.Replicas); self.Far || len(from) > 0 && c.isBucket(from[0].Store) {
		batch = make([]byte, min(bucketBatch, ref.Sum.Length))
	}
	for off := uint32(0); off < ref.Sum.Length; off += uint32(len(batch)) {
		p := batch[:min(uint32(len(batch)), ref.Sum.Length-off)]
		if err = c.Read(ctx, ref, p, off); err == nil {
			_, err = w.Write(p)
		}
		if err != nil {
			w.Abort()
			return nil, err
		}
	}
	return w, nil
}

// readBack verifies a new copy that was committed with the given sum, and deletes a wrong one.
func readBack(ctx context.Context, ref honeyant.ChunkRef, to ChunkStore, gen honeyant.Generation, sum honeyant.ChunkSum) (_ honeyant.ChunkSum, err error) {
	if sum == ref.Sum {
		sum, err = to.Verify(ctx, ref.ID, gen)
	}
	if err == nil && sum != ref.Sum {
		err = honeyant.E("replica.Pull", honeyant.Corrupt, ref.ID.String(), fmt.Errorf("sum %+v instead of %+v", sum, ref.Sum))
	}
	if errors.Is(err, honeyant.Corrupt) {
		// Deleting is safe: the metadata does not list this copy yet.
		err = errors.Join(err, to.Delete(ctx, ref.ID, gen))
	}
	return sum, err
}

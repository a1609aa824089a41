package replica

import (
	"context"
	"errors"
	"sync"

	"github.com/honeyant/honeyant"
)

// MaxBatch is the most chunks in one call of CopyAll, VerifyAll or DeleteAll. A call has the time
// of one copy, so their bytes together should not exceed a full chunk.
const MaxBatch = 64

// Result is what a batch did with one chunk: what the single call would have returned.
type Result struct {
	Generation honeyant.Generation
	Sum        honeyant.ChunkSum
	Err        error
}

// CopyAll is Copy for several chunks, which share one request, one stream and one sync. That stream
// comes from the first replica of the first chunk. What it does not bring is read from any replica.
//
// Like VerifyAll and DeleteAll, it needs a store that is no bucket.
func (c *Client) CopyAll(ctx context.Context, refs []honeyant.ChunkRef, to honeyant.StoreID) []Result {
	all := c.batch(ctx, &request{op: opCopyAll, store: to, refs: refs})
	for i, r := range all {
		if r.Err == nil && r.Sum != refs[i].Sum {
			r.Err = corrupt("the copy's answer")
		}
		if r.Err != nil {
			all[i] = Result{Err: honeyant.E("replica.Copy", honeyant.Other, refs[i].ID.String(), r.Err)}
		}
	}
	return all
}

// VerifyAll is Verify for several chunks. Each ref lists just its replica in store.
func (c *Client) VerifyAll(ctx context.Context, refs []honeyant.ChunkRef, store honeyant.StoreID) []Result {
	r := &request{op: opVerifyAll, store: store, refs: refs}
	if err := r.checkBatch(); err != nil {
		return allFailed(r, err)
	}
	all := c.batch(ctx, r)
	for i := range all {
		if errors.Is(all[i].Err, honeyant.Corrupt) {
			c.o.OnBad(refs[i].ID, refs[i].Replicas[0])
		}
	}
	return all
}

// DeleteAll is Delete for several chunks, which share a sync. Each ref lists just its replica in
// store.
func (c *Client) DeleteAll(ctx context.Context, refs []honeyant.ChunkRef, store honeyant.StoreID) []Result {
	return c.batch(ctx, &request{op: opDeleteAll, store: store, refs: refs})
}

// checkBatch refuses a request that does not name exactly what to read back or delete.
func (r *request) checkBatch() error {
	if len(r.refs) > MaxBatch {
		return honeyant.E("replica.Batch", honeyant.Invalid, r.store.String(), errors.New("too many chunks"))
	}
	for _, ref := range r.refs {
		if r.op != opCopyAll && (len(ref.Replicas) != 1 || ref.Replicas[0].Store != r.store) {
			return honeyant.E("replica.Batch", honeyant.Invalid, ref.ID.String(), errors.New("not one replica in this store"))
		}
	}
	return nil
}

func allFailed(r *request, err error) []Result {
	all := make([]Result, len(r.refs))
	for i := range all {
		all[i].Err = err
	}
	return all
}

// batch runs a request on its store, here or there.
func (c *Client) batch(ctx context.Context, r *request) []Result {
	outcomes, err := c.sendBatch(ctx, r)
	if err != nil {
		if errors.Is(err, honeyant.Corrupt) { // a message, which proves nothing about a replica [P7]
			err = honeyant.E("replica.Batch", honeyant.Unavailable, r.store.String(), errors.New(err.Error()))
		}
		return allFailed(r, err)
	}
	all := make([]Result, len(outcomes))
	for i, o := range outcomes {
		all[i] = Result{o.generation, o.sum, o.err}
	}
	return all
}

func (c *Client) sendBatch(ctx context.Context, r *request) ([]outcome, error) {
	if err := errors.Join(r.checkBatch(), c.stamp(r)); err != nil {
		return nil, err
	}
	if c.isBucket(r.store) {
		return nil, honeyant.E("replica.Batch", honeyant.Unsupported, r.store.String(), nil)
	}
	if s, ok := c.o.Local.Store(r.store); ok {
		if err := admit(s, r.incarnation); err != nil {
			return nil, err
		}
		return c.runBatch(ctx, r, s)
	}
	to, err := c.locate(r.store)
	if err != nil {
		return nil, err
	}
	// Longer than the server takes, so that what it has done by then is not lost.
	answer, err := c.ask(ctx, to, r, (copyTimes+1)*c.o.Patience)
	if err != nil {
		return nil, err
	}
	all, err := decodeOutcomes(answer, to.node)
	if err == nil && len(all) != len(r.refs) {
		err = corrupt("%d answers for %d chunks", len(all), len(r.refs))
	}
	return all, err
}

// runBatch runs a request on a local store.
func (c *Client) runBatch(ctx context.Context, r *request, s ChunkStore) ([]outcome, error) {
	all := make([]outcome, len(r.refs))
	switch r.op {
	case opCopyAll:
		return all, c.pullAll(ctx, r, s, all)
	case opVerifyAll:
		for i, ref := range r.refs { // in turn: programs wait for the same disk
			all[i].sum, all[i].err = s.Verify(ctx, ref.ID, ref.Replicas[0].Generation)
		}
	case opDeleteAll:
		together(len(all), func(i int) { all[i].err = s.Delete(ctx, r.refs[i].ID, r.refs[i].Replicas[0].Generation) })
	}
	return all, nil
}

// together calls do for all numbers below n at once, so that the store can share one sync.
func together(n int, do func(i int)) {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { do(i) })
	}
	wg.Wait()
}

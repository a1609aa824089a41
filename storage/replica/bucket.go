package replica

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/objects"
)

// BucketStores gives access to the stores that are buckets. Every node but a client uses them
// directly.
type BucketStores interface {
	Open(ctx context.Context, id honeyant.StoreID) (*objects.Store, error)
	// Failure returns the reason why the bucket is currently unusable, or nil.
	Failure(id honeyant.StoreID) error
}

func (c *Client) isBucket(id honeyant.StoreID) bool {
	return c.o.Buckets != nil && c.o.Map().IsBucket(id)
}

// inBucket calls use with an open bucket.
func (c *Client) inBucket(ctx context.Context, id honeyant.StoreID, use func(*objects.Store) error) error {
	s, err := c.o.Buckets.Open(ctx, id)
	if err != nil {
		return err
	}
	return use(s)
}

// bucket uploads the chunk. If the chunk has other targets, it skips a failing bucket and waits at
// most Patience. If this is the only copy, it always tries, and reads the object back.
func (w *writing) bucket(ctx context.Context, id honeyant.StoreID) outcome {
	o := outcome{store: id, sum: w.sum}
	if !w.single {
		if o.err = w.c.o.Buckets.Failure(id); o.err != nil {
			return o
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.c.o.Patience)
		defer cancel()
	}
	if w.c.needsProxy() {
		return w.byProxy(ctx, id)
	}
	o.err = w.c.inBucket(ctx, id, func(s *objects.Store) (err error) {
		o.generation, err = s.Put(ctx, w.ref.ID, w.sum, func(p []byte) error { copy(p, w.data); return nil }, w.single || w.c.ReadsBack(w.ref))
		return err
	})
	return o
}

// ReadsBack reports whether Write downloads a chunk again from each bucket, unless the bucket's
// settings forbid that. A backup must be read back anyway, and a small chunk does not hold the
// other targets up.
func (c *Client) ReadsBack(ref honeyant.ChunkRef) bool {
	return ref.ID.IsBackup() && ref.Sum.Length <= honeyant.FrameSize
}

// bucket reads from an object, and reports a missing one to OnBad.
func (rd *reading) bucket(ctx context.Context, rep honeyant.Replica) error {
	if len(rd.ref.Replicas) > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, rd.c.o.Patience)
		defer cancel()
	}
	if rd.c.needsProxy() {
		return rd.byProxy(ctx, rep)
	}
	err := rd.c.inBucket(ctx, rep.Store, func(s *objects.Store) error {
		return s.ReadAt(ctx, objects.Name{ID: rd.ref.ID, Generation: rep.Generation}, rd.p, int(rd.off))
	})
	if errors.Is(err, honeyant.NotExist) {
		rd.c.o.OnBad(rd.ref.ID, rep)
	}
	return err
}

// uploader returns another node that holds the chunk, so that the data need not pass through this
// one. ok is false if this node should upload it.
func (c *Client) uploader(ref honeyant.ChunkRef) (h hop, ok bool) {
	for _, r := range c.nearest(ref.Replicas) {
		if h, err := c.locate(r.Store); err == nil && !h.node.IsBucket() {
			return h, h.node != c.o.Self
		}
	}
	return hop{}, false
}

// upload copies a chunk into a bucket and reads it back.
func (c *Client) upload(ctx context.Context, ref honeyant.ChunkRef, to honeyant.StoreID) outcome {
	o := outcome{store: to, sum: ref.Sum}
	if o.err = c.o.Buckets.Failure(to); o.err != nil {
		return o
	}
	o.err = c.inBucket(ctx, to, func(s *objects.Store) (err error) {
		o.generation, err = s.Put(ctx, ref.ID, ref.Sum, func(p []byte) error { return c.Read(ctx, ref, p, 0) }, true)
		return err
	})
	return o
}

// copyToBucket implements Copy when the target is a bucket.
func (c *Client) copyToBucket(ctx context.Context, r *request) (honeyant.Generation, honeyant.ChunkSum, error) {
	if h, ok := c.uploader(r.ref); ok {
		if gen, sum, err := c.copyAt(ctx, h, r); err == nil {
			return gen, sum, nil
		} // that node may have no route to the bucket
	}
	o := c.upload(ctx, r.ref, r.store)
	return o.generation, o.sum, o.err
}

// upload serves a request to copy into a bucket.
func (s *Server) upload(ctx context.Context, st *stream, r *request) error {
	if err := s.o.Fresh(); err != nil {
		return s.fault(st, err)
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimes*s.o.Patience)
	defer cancel()
	quiet := s.alive(st)
	o := s.c.upload(ctx, r.ref, r.store)
	quiet()
	return st.send(msgDone, encodeOutcomes(s.o.level(), []outcome{o}), s.o.Silence)
}

// CheckObject confirms that a replica in a bucket exists and has the right size. Unlike Verify it
// downloads nothing.
func (c *Client) CheckObject(ctx context.Context, id honeyant.ChunkID, r honeyant.Replica) error {
	return c.inBucket(ctx, r.Store, func(s *objects.Store) error { return s.Check(ctx, objects.Name{ID: id, Generation: r.Generation}) })
}

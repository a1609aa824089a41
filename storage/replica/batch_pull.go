package replica

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
)

// pieceFrames is how many frames one request of a batch reads. Between two requests, the source
// gives its slot to whoever waits for one.
const pieceFrames = 8

// arriving is one chunk of a batch.
type arriving struct {
	ref   honeyant.ChunkRef
	w     Writer // nil: it is not asked of the stream
	whole bool   // w has all frames
}

// stagePlaces is how many batches fetch at once, and how many store. Without stages, all batches
// of a node would wait for the source's disk at one time, and for its own at another.
const stagePlaces = CopiesAtOnce / 2

// pullAll copies chunks into a local store. It commits them together, so that they share a sync.
func (c *Client) pullAll(ctx context.Context, r *request, to ChunkStore, all []outcome) error {
	if err := c.fetching.Take(ctx); err != nil {
		return unavailable("replica.Pull", c.o.Self, err)
	}
	chunks := c.gatherAll(ctx, r, to, all)
	c.fetching.Give()
	if err := c.storing.Take(ctx); err != nil {
		for _, a := range chunks {
			if a.w != nil {
				a.w.Abort()
			}
		}
		return unavailable("replica.Pull", c.o.Self, err)
	}
	defer c.storing.Give()
	together(len(all), func(i int) {
		if o := &all[i]; o.err == nil {
			o.generation, o.sum, o.err = chunks[i].w.Commit(ctx)
		}
	})
	for i := range all {
		if o := &all[i]; o.err == nil {
			o.sum, o.err = readBack(ctx, chunks[i].ref, to, o.generation, o.sum)
		}
	}
	return nil
}

// gatherAll is gather for a batch. Each chunk gets a full Writer, or an error in all.
func (c *Client) gatherAll(ctx context.Context, r *request, to ChunkStore, all []outcome) []arriving {
	chunks := make([]arriving, len(r.refs))
	from, remote := c.batchSource(r.refs)
	for i, ref := range r.refs {
		chunks[i].ref = ref
		if remote && len(ref.Replicas) > 0 && ref.Replicas[0].Store == from.store {
			chunks[i].w, all[i].err = to.Create(ref.ID, ref.Sum.Length)
		}
	}
	if remote {
		c.fetch(ctx, from, r.incarnation, chunks)
	}
	for i := range chunks {
		a := &chunks[i]
		if a.whole || all[i].err != nil {
			continue
		}
		if a.w != nil {
			a.w.Abort()
		}
		a.w, all[i].err = c.gather(ctx, a.ref, to) // it also finds and reports the damage
	}
	return chunks
}

// batchSource returns the store that a batch is streamed from, if that is on another machine which
// is in no doubt.
func (c *Client) batchSource(refs []honeyant.ChunkRef) (hop, bool) {
	if len(refs) == 0 || len(refs[0].Replicas) == 0 {
		return hop{}, false
	}
	store := refs[0].Replicas[0].Store
	_, local := c.o.Local.Store(store)
	from, err := c.locate(store)
	return from, err == nil && !local && !from.node.IsBucket() && !c.peer(from.node).doubtful()
}

// fetch fills the writers from one stream, as far as it can.
func (c *Client) fetch(ctx context.Context, from hop, incarnation uint32, chunks []arriving) {
	p := c.peer(from.node)
	for _, fresh := range []bool{false, true} {
		s, err := c.get(ctx, p, from.address, fresh, c.o.Silence)
		if err != nil {
			c.gaveUp(ctx, p)
			return
		}
		reused := s.used
		stop := context.AfterFunc(ctx, func() { s.conn.Close() })
		f := &fetching{c: c, s: s}
		err = f.run(incarnation, chunks)
		c.put(p, s, stop() && err == nil)
		switch {
		case err == nil, errors.Is(err, honeyant.Corrupt):
			return
		case !reused || f.heard || isTimeout(err): // else the connection broke while it was idle
			c.gaveUp(ctx, p)
			return
		}
	}
}

// fetching is one use of a stream by fetch.
type fetching struct {
	c     *Client
	s     *stream
	heard bool // the source has sent something
}

// run sends all requests before it reads the first answer, so the batch costs one round trip. An
// error leaves the stream unusable.
func (f *fetching) run(incarnation uint32, chunks []arriving) error {
	type piece struct {
		of *arriving
		r  request
	}
	var pieces []piece
	for i := range chunks {
		a := &chunks[i]
		for first := uint32(0); a.w != nil && expectedFrame(first, a.ref.Sum.Length) > 0; first += pieceFrames {
			frames := (a.ref.Sum.Length + honeyant.FrameSize - 1) / honeyant.FrameSize
			from := a.ref.Replicas[0]
			pieces = append(pieces, piece{a, request{op: opRead, incarnation: incarnation, store: from.Store, chunk: a.ref.ID,
				generation: from.Generation, first: first, length: min(pieceFrames, frames-first)}})
		}
	}
	for i := range pieces {
		if err := f.s.request(f.c.o.level(), &pieces[i].r, f.c.o.Silence); err != nil {
			return err
		}
	}
	var spoilt *arriving
	for i := range pieces {
		a, r := pieces[i].of, &pieces[i].r
		ok, err := f.receive(r, a, a != spoilt)
		if err != nil {
			return err
		}
		if !ok {
			spoilt = a
		}
		a.whole = ok && expectedFrame(r.first+r.length, a.ref.Sum.Length) == 0
	}
	return nil
}

// receive reads the answer to one request. It writes the frames while ok holds, and returns whether
// it still does.
func (f *fetching) receive(r *request, a *arriving, ok bool) (bool, error) {
	buf := framePool.Get().(*[honeyant.FrameSize]byte)
	defer framePool.Put(buf)
	for n := r.first; n < r.first+r.length; n++ {
		if err := f.s.wait(f.c.o.Patience); err != nil {
			return false, err
		}
		h, err := f.s.recv()
		if err != nil {
			return false, err
		}
		f.heard = true
		if h.kind == msgFault {
			_, err := f.s.payload(h)
			return false, err
		}
		if size := expectedFrame(n, a.ref.Sum.Length); h.kind != msgData || h.arg != n || int(h.length) != size {
			return false, corrupt("message %d, frame %d of %d bytes; frame %d of %d bytes is due", h.kind, h.arg, h.length, n, size)
		}
		if err := f.s.frame(h, a.ref.ID, buf[:h.length]); err != nil {
			return false, err
		}
		if ok {
			_, err := a.w.Write(buf[:h.length])
			ok = err == nil
		}
	}
	return ok, nil
}

package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/failpoint"
)

// reading is one Read in progress.
type reading struct {
	c   *Client
	r   request
	ref honeyant.ChunkRef
	p   []byte
	off uint32
}

// Read fills p with the chunk's bytes from offset off, and verifies them [P2]. It tries a local
// store first, and then the nodes with the lowest latency. While other replicas remain, it waits
// only Options.First for a silent node or a hanging disk.
//
// It fails with:
//   - Stale if a listed replica is gone. The caller should fetch the extents again.
//   - Corrupt if all replicas are damaged.
//   - Invalid if the range is outside the chunk.
//   - Unavailable otherwise.
func (c *Client) Read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error {
	const op = "replica.Read"
	if len(p) == 0 {
		return nil
	}
	if uint64(off)+uint64(len(p)) > uint64(ref.Sum.Length) {
		return honeyant.E(op, honeyant.Invalid, ref.ID.String(), fmt.Errorf("%d bytes at %d of %d", len(p), off, ref.Sum.Length))
	}
	rd := &reading{c: c, r: request{chunk: ref.ID}, ref: ref, p: p, off: off}
	if err := c.stamp(&rd.r); err != nil {
		return err
	}
	left := c.nearest(ref.Replicas)
	if len(left) > 1 && failpoint.FarReplica.Hit() {
		slices.Reverse(left)
	}
	var errs []error
	limit := c.o.First
	for round := 0; round < 2 && len(left) > 0; round++ {
		var slow []honeyant.Replica
		for i, rep := range left {
			if round == 0 && i == len(left)-1 && len(slow) == 0 {
				limit = c.o.Silence // this is the last replica
			}
			err := rd.from(ctx, rep, limit)
			switch {
			case err == nil:
				return nil
			case errors.Is(err, honeyant.Corrupt):
				c.o.OnBad(ref.ID, rep)
			case isTimeout(err) && round == 0:
				slow = append(slow, rep)
			}
			errs = append(errs, err)
			if ctx.Err() != nil {
				return honeyant.E(op, honeyant.Unavailable, ref.ID.String(), errors.Join(errs...))
			}
		}
		left, limit = slow, c.o.Patience // retry those that timed out, and wait longer
	}
	return honeyant.E(op, verdict(errs), ref.ID.String(), errors.Join(errs...))
}

// verdict returns the error kind for a read that no replica could serve. It is Stale if there were
// no replicas.
func verdict(errs []error) honeyant.Kind {
	kind := honeyant.Stale
	for i, err := range errs {
		var k honeyant.Kind
		switch honeyant.KindOf(err) {
		case honeyant.NotExist, honeyant.Stale:
			return honeyant.Stale
		case honeyant.Corrupt:
			k = honeyant.Corrupt
		default:
			k = honeyant.Unavailable
		}
		if i == 0 || k == honeyant.Unavailable {
			kind = k
		}
	}
	return kind
}

// nearest sorts replicas by preference. Local stores come first, unless they were recently slow.
// Other nodes follow by latency, with unmeasured ones first so that they get measured. Then come
// far nodes and buckets, and last the nodes that were recently silent or are down in the map.
func (c *Client) nearest(replicas []honeyant.Replica) []honeyant.Replica {
	if len(replicas) < 2 {
		return replicas
	}
	m := c.o.Map()
	self, _ := m.Node(c.o.Self)
	rank := func(r honeyant.Replica) time.Duration {
		if _, ok := c.o.Local.Store(r.Store); ok {
			if c.own(r.Store).readsHang(c.o.Avoid) {
				return time.Hour
			}
			return -1
		}
		s, ok := m.Store(r.Store)
		if !ok {
			return 3 * time.Hour
		}
		if c.isBucket(s.ID) {
			if c.o.Buckets.Failure(s.ID) != nil {
				return 2 * time.Hour
			}
			return time.Hour / 2
		}
		p := c.peer(s.Node)
		d := p.speed()
		if s.Far != self.Far {
			d += time.Hour / 4
		}
		if !m.StoreUp(r.Store) {
			d += time.Hour
		}
		if p.doubtful() {
			d += time.Hour
		}
		return d
	}
	sorted := slices.Clone(replicas)
	slices.SortStableFunc(sorted, func(a, b honeyant.Replica) int { return cmp.Compare(rank(a), rank(b)) })
	return sorted
}

// from reads from one replica. limit bounds each wait for the next frame.
func (rd *reading) from(ctx context.Context, rep honeyant.Replica, limit time.Duration) error {
	c := rd.c
	if s, ok := c.o.Local.Store(rep.Store); ok {
		return rd.local(ctx, s, rep, limit)
	}
	if c.isBucket(rep.Store) {
		return rd.bucket(ctx, rep)
	}
	to, err := c.locate(rep.Store)
	if err != nil {
		kind := honeyant.Stale // it has left the cluster
		if _, known := c.o.Map().Store(rep.Store); !known {
			kind = honeyant.Unavailable // it may be newer than this node's map
		}
		return honeyant.E("replica.Read", kind, rep.Store.String(), err)
	}
	return rd.remote(ctx, to, rep, limit)
}

// remote reads a replica from another node.
func (rd *reading) remote(ctx context.Context, to hop, rep honeyant.Replica, limit time.Duration) error {
	c, r := rd.c, &rd.r
	r.op, r.store, r.generation = opRead, rep.Store, rep.Generation
	r.first, r.length = rd.frames()
	if rd.inParts(rep.Store) {
		r.op, r.first, r.length = opReadParts, rd.off, uint32(len(rd.p))
	}
	peer := c.peer(to.node)
	dial := min(limit, c.o.Silence) // only slow disks get more time, not connecting
	if !c.o.Map().StoreUp(rep.Store) {
		dial = min(dial, c.o.First)
	}
	for attempt := 0; ; attempt++ {
		s, err := c.get(ctx, peer, to.address, attempt > 0, dial)
		if err != nil {
			c.gaveUp(ctx, peer)
			return err
		}
		reused := s.used
		stop := context.AfterFunc(ctx, func() { s.conn.Close() })
		heard, err := rd.stream(s, peer, limit)
		cut := !stop()
		var remote remoteError
		said := errors.As(err, &remote)
		c.put(peer, s, (err == nil || said) && !cut)
		switch {
		case err == nil:
			return nil
		case said:
			return remote.error
		case reused && !heard && attempt == 0 && !isTimeout(err) && ctx.Err() == nil:
			continue // the connection broke while it was idle
		}
		if errors.Is(err, honeyant.Corrupt) {
			return err
		}
		c.gaveUp(ctx, peer)
		return unavailable("replica.Read", to.node, eof(err))
	}
}

// frames returns the range of frames that the read touches.
func (rd *reading) frames() (first, n uint32) {
	first = rd.off / honeyant.FrameSize
	last := (rd.off + uint32(len(rd.p)) - 1) / honeyant.FrameSize
	return first, last - first + 1
}

// stream requests the frames and receives them. heard reports whether the server sent anything.
func (rd *reading) stream(s *stream, peer *peer, limit time.Duration) (heard bool, err error) {
	start := time.Now()
	r := &rd.r
	if err := s.request(rd.c.o.level(), r, limit); err != nil {
		return false, err
	}
	if rd.c.isBucket(r.store) {
		if _, _, err := rd.c.await(s, peer.node, newPatience(rd.c.patienceWith(r.store))); err != nil {
			return false, err
		}
		heard = true
		peer.answered(0) // the time was the bucket's
	}
	first, count := rd.frames()
	for n := first; n < first+count; n++ {
		if err := s.wait(limit); err != nil {
			return heard, err
		}
		h, err := s.recv()
		if err != nil {
			return heard, err
		}
		if !heard {
			heard = true
			peer.answered(time.Since(start))
		}
		switch {
		case h.kind == msgFault:
			b, err := s.payload(h)
			if err != nil {
				return heard, err
			}
			return heard, remoteError{faultOf(b, peer.node)}
		case r.op == opReadParts:
			err = rd.takePart(s, h, n)
		default:
			err = rd.take(s, h, n)
		}
		if err != nil {
			return heard, err
		}
	}
	return heard, nil
}

// take receives frame n. If p covers all of it, it is read directly into p.
func (rd *reading) take(s *stream, h head, n uint32) error {
	size := expectedFrame(n, rd.ref.Sum.Length)
	if h.kind != msgData || h.arg != n || int(h.length) != size {
		return corrupt("message %d, frame %d of %d bytes; frame %d of %d bytes is due", h.kind, h.arg, h.length, n, size)
	}
	at := int64(h.arg)*honeyant.FrameSize - int64(rd.off) // where in p the frame begins
	if at >= 0 && at+int64(h.length) <= int64(len(rd.p)) {
		return s.frame(h, rd.ref.ID, rd.p[at:at+int64(h.length)])
	}
	buf := framePool.Get().(*[honeyant.FrameSize]byte)
	defer framePool.Put(buf)
	if err := s.frame(h, rd.ref.ID, buf[:h.length]); err != nil {
		return err
	}
	if at < 0 {
		copy(rd.p, buf[-at:h.length])
	} else {
		copy(rd.p[at:], buf[:h.length])
	}
	return nil
}

package replica

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
)

// A machine in the role of a client has no key to any bucket. It sends its reads and puts to
// another node, the proxy, as if the bucket were a store of that node.

const (
	// maxProxies are tried for one request: one may be dead, and one may not reach the bucket.
	maxProxies = 3
	// proxyMemory bounds the data that a proxy holds for all clients.
	proxyMemory = 2 * honeyant.ChunkSize
	// onlyCopy, as request.first of a put into a bucket, says that no other store gets the chunk.
	onlyCopy = 1
)

var errNoProxy = honeyant.E("replica.Proxy", honeyant.Unavailable, "", errors.New("no machine is up that could reach the bucket for this client"))

func (c *Client) needsProxy() bool { return honeyant.IsClient(c.o.Map(), c.o.Self) }

// proxies returns the nodes through which to try a bucket. Equally good ones share the load.
func (c *Client) proxies(bucket honeyant.StoreID) (all []hop) {
	m := c.o.Map()
	self, _ := m.Node(c.o.Self)
	rank := map[honeyant.NodeID]int{}
	for _, n := range m.Nodes {
		stores := slices.ContainsFunc(m.Stores, func(s honeyant.Store) bool { return s.Node == n.ID && s.State != honeyant.StoreRemoved })
		if n.State != honeyant.NodeUp || !stores && n.Role == honeyant.RoleNone {
			continue
		}
		all = append(all, hop{store: bucket, node: n.ID, address: n.Address})
		switch {
		case c.peer(n.ID).doubtful():
			rank[n.ID] = 3
		case n.Far != self.Far || !stores:
			rank[n.ID] = 2
		case !n.SameZone(self):
			rank[n.ID] = 1
		}
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(a, b hop) int { return cmp.Compare(rank[a.node], rank[b.node]) })
	return all[:min(len(all), maxProxies)]
}

// patienceWith returns how long a node may work on one chunk of a store.
func (c *Client) patienceWith(store honeyant.StoreID) time.Duration {
	if c.isBucket(store) {
		return copyTimes * c.o.Patience
	}
	return c.o.Patience
}

// byProxy is writing.bucket on a client.
func (w *writing) byProxy(ctx context.Context, bucket honeyant.StoreID) outcome {
	r := w.r
	r.eager = false // the proxy finds the memory first
	if w.single {
		r.first = onlyCopy
	}
	o := outcome{store: bucket, err: errNoProxy}
	for _, proxy := range w.c.proxies(bucket) {
		o = w.c.putChain(ctx, &r, []hop{proxy}, &memorySource{data: w.data, crcs: w.crcs})[0]
		if honeyant.KindOf(o.err) != honeyant.Unavailable || ctx.Err() != nil {
			break
		}
	}
	return o
}

// byProxy is reading.bucket on a client.
func (rd *reading) byProxy(ctx context.Context, rep honeyant.Replica) (err error) {
	rd.r.ref.Sum = rd.ref.Sum
	err = errNoProxy
	for _, proxy := range rd.c.proxies(rep.Store) {
		err = rd.remote(ctx, proxy, rep, rd.c.o.Patience)
		if honeyant.KindOf(err) != honeyant.Unavailable || ctx.Err() != nil {
			break
		}
	}
	return err
}

// proxyBuffer waits for memory. The caller must release it.
func (s *Server) proxyBuffer(ctx context.Context, size int64) ([]byte, error) {
	if size <= 0 || size > honeyant.ChunkSize {
		return nil, honeyant.E("replica.Proxy", honeyant.Invalid, "", errors.New("the range is empty or larger than a chunk"))
	}
	if err := s.proxied.Acquire(ctx, size); err != nil {
		return nil, unavailable("replica.Proxy", s.o.Self, err)
	}
	return make([]byte, size), nil
}

// readObject serves a client's read from a bucket: msgReady, and then the frames.
func (s *Server) readObject(ctx context.Context, st *stream, r *request) error {
	ctx, cancel := context.WithTimeout(ctx, s.c.patienceWith(r.store))
	defer cancel()
	ref := honeyant.ChunkRef{ID: r.chunk, Sum: r.ref.Sum, Replicas: []honeyant.Replica{{Store: r.store, Generation: r.generation}}}
	offset := int64(r.first) * honeyant.FrameSize
	size := min(int64(r.length)*honeyant.FrameSize, int64(ref.Sum.Length)-offset)
	quiet := s.alive(st)
	data, err := s.proxyBuffer(ctx, size)
	if err == nil {
		defer s.proxied.Release(size)
		err = s.c.Read(ctx, ref, data, uint32(offset))
	}
	quiet()
	if err != nil {
		return s.fault(st, err)
	}
	err = st.send(msgReady, nil, s.o.Silence)
	for n := r.first; err == nil && len(data) > 0; n++ {
		frame := data[:min(len(data), honeyant.FrameSize)]
		err = st.sendFrames(n, frame, []uint32{chunk.FrameCRC(r.chunk, n, frame)}, s.o.Patience)
		data = data[len(frame):]
	}
	return err
}

// putObject serves a client's put into a bucket.
func (s *Server) putObject(ctx context.Context, st *stream, r *request) error {
	if r.eager || len(r.hops) > 0 {
		return corrupt("a put into a bucket is eager, or has hops")
	}
	quiet := s.alive(st)
	defer quiet()
	waiting, stop := context.WithTimeout(ctx, s.c.patienceWith(r.store))
	defer stop()
	data, err := s.proxyBuffer(waiting, int64(r.length))
	if err != nil {
		quiet()
		return s.fault(st, err)
	}
	defer s.proxied.Release(int64(r.length))
	if err := s.receiveAll(st, r.chunk, data); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.c.patienceWith(r.store))
	defer cancel()
	w := &writing{c: s.c, data: data, sum: chunk.SumOf(r.chunk, data), single: r.first == onlyCopy, ref: honeyant.ChunkRef{ID: r.chunk}}
	o := w.bucket(ctx, r.store)
	quiet()
	return st.send(msgDone, encodeOutcomes(s.o.level(), []outcome{o}), s.o.Silence)
}

// receiveAll asks for a chunk's frames, and verifies them.
func (s *Server) receiveAll(st *stream, id honeyant.ChunkID, data []byte) error {
	st.hungry.Store(true)
	defer st.hungry.Store(false)
	if err := st.send(msgReady, nil, s.o.Silence); err != nil {
		return err
	}
	n := uint32(0)
	for frame := range slices.Chunk(data, honeyant.FrameSize) {
		if err := st.wait(s.o.Patience); err != nil {
			return err
		}
		h, err := st.recv()
		if err != nil {
			return err
		}
		if h.kind != msgData || h.arg != n || int(h.length) != len(frame) {
			return corrupt("message %d instead of frame %d", h.kind, n)
		}
		if err := st.frame(h, id, frame); err != nil {
			return err
		}
		n++
	}
	return nil
}

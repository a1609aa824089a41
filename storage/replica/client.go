package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

// Client accesses replicas in all stores of the cluster. It is safe for concurrent use, and must be
// closed.
type Client struct {
	o  Options
	wg sync.WaitGroup // writes to local stores

	fetching, storing syncx.Turn // the stages of CopyAll

	mu     sync.Mutex // guards what follows
	peers  map[honeyant.NodeID]*peer
	stores map[honeyant.StoreID]*ownStore
	closed bool
}

// New returns a client that connects on first use.
func New(o Options) *Client {
	return &Client{o: o.withDefaults(), peers: map[honeyant.NodeID]*peer{}, stores: map[honeyant.StoreID]*ownStore{},
		fetching: syncx.New(stagePlaces), storing: syncx.New(stagePlaces)}
}

// Close closes idle connections and waits for the work in local stores. It does not interrupt calls
// in progress. It may be called more than once.
func (c *Client) Close() error {
	c.mu.Lock()
	c.closed = true
	stores := c.stores
	c.stores = map[honeyant.StoreID]*ownStore{}
	peers := make([]*peer, 0, len(c.peers))
	for _, p := range c.peers {
		peers = append(peers, p)
	}
	c.mu.Unlock()
	for _, p := range peers {
		p.close()
	}
	for _, s := range stores {
		s.reads.Wait()
	}
	c.wg.Wait()
	return nil
}

// Delete durably removes one generation of a chunk from a store. A missing replica is not an error.
// After Unavailable, the replica may or may not be deleted. A store that has seen a newer
// incarnation also refuses with Unavailable.
func (c *Client) Delete(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) error {
	if c.isBucket(store) {
		return c.inBucket(ctx, store, func(s *objects.Store) error { return s.Delete(ctx, objects.Name{ID: id, Generation: gen}) })
	}
	_, err := small(ctx, c, &request{op: opDelete, store: store, chunk: id, generation: gen},
		func(s ChunkStore) (struct{}, error) { return struct{}{}, s.Delete(ctx, id, gen) }, nil)
	return err
}

// Verify reads a replica back from its disk and returns its checksum. It can fail with NotExist,
// Stale (the store has another generation), Corrupt (also reported to OnBad) or Unavailable.
func (c *Client) Verify(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) (sum honeyant.ChunkSum, err error) {
	if c.isBucket(store) {
		err = c.inBucket(ctx, store, func(s *objects.Store) (err error) {
			sum, err = s.Verify(ctx, objects.Name{ID: id, Generation: gen})
			return err
		})
	} else {
		sum, err = small(ctx, c, &request{op: opVerify, store: store, chunk: id, generation: gen},
			func(s ChunkStore) (honeyant.ChunkSum, error) { return s.Verify(ctx, id, gen) },
			func(v *honeyant.ChunkSum) func(*wire.Codec) { return func(c *wire.Codec) { wire.Sum(c, v) } })
	}
	if errors.Is(err, honeyant.Corrupt) {
		c.o.OnBad(id, honeyant.Replica{Store: store, Generation: gen})
	}
	return sum, err
}

// Stat describes a store's replica of a chunk; generation 0 matches any. It can fail with NotExist,
// Stale, Corrupt or Unavailable.
func (c *Client) Stat(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) (chunk.Info, error) {
	all, err := small(ctx, c, &request{op: opStat, store: store, chunk: id, generation: gen},
		func(s ChunkStore) ([]chunk.Info, error) {
			info, err := s.Stat(id, gen)
			return []chunk.Info{info}, err
		}, infoFields)
	if err != nil {
		return chunk.Info{}, err
	}
	if len(all) != 1 {
		return chunk.Info{}, corrupt("%d answers", len(all))
	}
	return all[0], nil
}

// Buckets returns a summary of a store's inventory: one sum for each of its chunk.Buckets hash
// buckets. It can fail with Unavailable.
func (c *Client) Buckets(ctx context.Context, store honeyant.StoreID) ([]uint64, error) {
	return small(ctx, c, &request{op: opBuckets, store: store},
		func(s ChunkStore) ([]uint64, error) {
			b := s.Buckets()
			return b[:], nil
		}, bucketFields)
}

// Bucket lists the chunks in one hash bucket of a store's inventory. It can fail with Unavailable.
func (c *Client) Bucket(ctx context.Context, store honeyant.StoreID, n int) ([]chunk.Info, error) {
	if n < 0 || n >= chunk.Buckets {
		return nil, honeyant.E("replica.Bucket", honeyant.Invalid, fmt.Sprint(n), nil)
	}
	return small(ctx, c, &request{op: opBucket, store: store, first: uint32(n)},
		func(s ChunkStore) ([]chunk.Info, error) { return s.Bucket(n), nil }, infoFields)
}

// listTimes is the timeout of Bucket as a multiple of Patience.
const listTimes = 12

// small runs a request that has a short reply. For a local store it calls here instead of sending
// r.
func small[T any](ctx context.Context, c *Client, r *request, here func(ChunkStore) (T, error), fields func(*T) func(*wire.Codec)) (T, error) {
	var v T
	if err := c.stamp(r); err != nil {
		return v, err
	}
	if s, ok := c.o.Local.Store(r.store); ok {
		if err := admit(s, r.incarnation); err != nil {
			return v, err
		}
		return here(s)
	}
	to, err := c.locate(r.store)
	if err != nil {
		return v, err
	}
	limit := c.o.Patience
	if r.op == opBucket { // a seek for each chunk
		limit *= listTimes
	}
	answer, err := c.ask(ctx, to, r, limit)
	if err == nil && fields != nil {
		err = wire.Receive(answer, fields(&v))
	}
	return v, err
}

// stamp sets the request's incarnation from the cluster map.
func (c *Client) stamp(r *request) error {
	m := c.o.Map()
	if m == nil {
		return honeyant.E("replica.Map", honeyant.Unavailable, "", errors.New("the cluster's map is not known yet"))
	}
	r.incarnation = m.Incarnation
	return nil
}

// admit refuses commands from an older incarnation, and makes the store remember a newer one [P6].
func admit(s ChunkStore, incarnation uint32) error {
	seen := s.Incarnation()
	if incarnation == seen {
		return nil
	}
	if incarnation < seen {
		return honeyant.E("replica.Admit", honeyant.Unavailable, "", fmt.Errorf("incarnation %d, the store follows %d", incarnation, seen))
	}
	return s.RaiseIncarnation(incarnation)
}

// locate returns a store's node and address.
func (c *Client) locate(store honeyant.StoreID) (hop, error) {
	m := c.o.Map()
	s, ok := m.Store(store)
	if !ok || s.State == honeyant.StoreRemoved {
		return hop{}, honeyant.E("replica.Locate", honeyant.Unavailable, store.String(), errors.New("no such store"))
	}
	n, ok := m.Node(s.Node)
	if !ok || n.State == honeyant.NodeRemoved {
		return hop{}, honeyant.E("replica.Locate", honeyant.Unavailable, store.String(), errors.New("its node is gone"))
	}
	return hop{store: store, node: s.Node, address: n.Address}, nil
}

// remoteError is an error that the other node reported. The stream is still usable.
type remoteError struct{ error }

// Unwrap returns the reported error.
func (e remoteError) Unwrap() error { return e.error }

// ask sends a request and waits at most limit for its reply.
func (c *Client) ask(ctx context.Context, to hop, r *request, limit time.Duration) ([]byte, error) {
	return c.begin(ctx, to, r, limit, false)()
}

// smallRecord fits the send buffer of an idle connection, so sending it does not block.
const smallRecord = 12 << 10

// begin is the first half of ask: it sends the request, on a new connection if again is set. The
// caller must call finish, which waits for the answer.
func (c *Client) begin(ctx context.Context, to hop, r *request, limit time.Duration, again bool) (finish func() ([]byte, error)) {
	p := c.peer(to.node)
	s, err := c.get(ctx, p, to.address, again, c.o.Silence)
	if err != nil {
		c.gaveUp(ctx, p)
		return failed(err)
	}
	reused := s.used
	// Watching ctx wakes a thread of the mount. That can wait until a small request is on its way.
	watch := sync.OnceValue(func() func() bool { return context.AfterFunc(ctx, func() { s.conn.Close() }) })
	if len(r.record) > smallRecord {
		watch()
	}
	err = s.request(c.o.level(), r, c.o.Silence)
	return func() (answer []byte, _ error) {
		stop := watch()
		if err == nil {
			_, answer, err = c.await(s, p.node, newPatience(limit))
		}
		cut := !stop()
		var remote remoteError
		said := errors.As(err, &remote)
		c.put(p, s, (err == nil || said) && !cut)
		switch {
		case err == nil:
			p.answered(0)
			return answer, nil
		case said:
			p.answered(0)
			return nil, remote.error
		case reused && !again && !isTimeout(err) && ctx.Err() == nil:
			return c.begin(ctx, to, r, limit, true)() // the connection broke while it was idle
		}
		c.gaveUp(ctx, p)
		return nil, unavailable("replica.Ask", p.node, err)
	}
}

// failed returns the finish of a request that was not sent.
func failed(err error) func() ([]byte, error) {
	return func() ([]byte, error) { return nil, err }
}

// gaveUp avoids the node for a while after a failure, unless the caller's context caused it.
func (c *Client) gaveUp(ctx context.Context, p *peer) {
	if ctx.Err() == nil {
		p.silent(c.o.Avoid)
	}
}

// replyDeadline bounds the wait for a server's reply. It restarts whenever the server says that it
// is waiting for data, because a slow link is not the store's fault.
type replyDeadline struct {
	limit time.Duration
	end   time.Time
	from  *forwarding // the data's source if this node forwards it, or nil
}

func newPatience(limit time.Duration) *replyDeadline {
	return &replyDeadline{limit: limit, end: time.Now().Add(limit)}
}

func (p *replyDeadline) heard(wants bool) {
	if wants {
		p.end = time.Now().Add(p.limit)
	}
	if p.from != nil {
		p.from.hungry.Store(wants)
	}
}

// await reads messages until msgReady, msgDone or msgFault. It returns a fault as a remoteError. A
// working server sends something at least every quarter of Silence [P4].
func (c *Client) await(s *stream, node honeyant.NodeID, p *replyDeadline) (messageKind, []byte, error) {
	for {
		if err := s.wait(min(c.o.Silence, time.Until(p.end))); err != nil {
			return 0, nil, err
		}
		h, err := s.recv()
		if err != nil {
			return 0, nil, err
		}
		b, err := s.payload(h)
		if err != nil {
			return 0, nil, err
		}
		switch h.kind {
		case msgAlive:
			p.heard(h.arg == wantsData)
		case msgReady, msgDone:
			return h.kind, b, nil
		case msgFault:
			return h.kind, nil, remoteError{faultOf(b, node)}
		default:
			return 0, nil, corrupt("message %d from a server", h.kind)
		}
	}
}

// eof replaces io.EOF with a clearer error for logs.
func eof(err error) error {
	if errors.Is(err, io.EOF) {
		return errors.New("the connection was closed")
	}
	return err
}

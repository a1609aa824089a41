package maintenance

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/replica"
)

// batcher is a Chunks that does several chunks in one call; replica.Client is one.
type batcher interface {
	CopyAll(ctx context.Context, refs []honeyant.ChunkRef, to honeyant.StoreID) []replica.Result
	VerifyAll(ctx context.Context, refs []honeyant.ChunkRef, store honeyant.StoreID) []replica.Result
	DeleteAll(ctx context.Context, refs []honeyant.ChunkRef, store honeyant.StoreID) []replica.Result
}

var _ batcher = (*replica.Client)(nil)

const (
	// laneCalls is how many calls a machine has in one lane: enough to keep its link and its disk
	// busy, and few enough to leave programs their turn at both.
	laneCalls = replica.CopiesAtOnce
	// laneSingles is the same for calls that cannot be shared.
	laneSingles = 3
	// callSeats is how many chunks share a call, unless a full batch waits. More would save syncs,
	// but leave lanes empty.
	callSeats = replica.MaxBatch / 2
	// slowCall is when a lane begins to narrow, so that calls on a slow link still end in time.
	slowCall  = 8 * time.Second
	gathering = time.Millisecond // for chunks that come together to find each other
)

// lanes spreads the work on replicas over the machines. Each chunk waits until its machines
// have room for a call, and chunks that wait for the same machines share one. Those then also reach
// the metadata together, and share commits. Safe for concurrent use.
type lanes struct {
	s *Service

	mu      sync.Mutex // guards what follows, and the calls
	waiting []*seat
	busy    map[lane]int
	closed  map[lane]int // places given up after slow calls
	due     bool         // a dispatch is
}

// errand is what a call does.
type errand uint8

const (
	copying errand = iota
	verifying
	deleting
)

// lane is one use of one machine.
type lane struct {
	node honeyant.NodeID
	use  use
}

type use uint8

const (
	receiving use = iota
	sending
	tidying // reads back and deletes
)

// stop is a store, and the lane in which a call to it counts. The zero stop is nowhere.
type stop struct {
	store honeyant.StoreID
	lane  lane
}

// seat is one chunk's wish for a call, and then its place in one.
type seat struct {
	errand   errand
	size     uint32
	from, to []stop // it takes any of them; from is for copies between machines
	shares   bool   // it may share a call
	rank     int

	seated chan struct{}
	call   *call
	at     int // in call.refs; -1 before it has given its chunk
	left   bool
}

// route is what the seats of a call have in common.
type route struct {
	errand   errand
	from, to stop
}

// call is one call to a store, and the seats in it.
type call struct {
	route
	began   time.Time
	awaited int // seats that have neither given their chunk nor left
	refs    []honeyant.ChunkRef
	results []replica.Result
	done    chan struct{}
}

// chunkTask is all that is done for one chunk. Until its first call it has a rank and can be
// recalled. After that it goes first, so that what is begun is ended soon.
type chunkTask struct {
	rank   int
	recall <-chan struct{}
}

type tripKey struct{}

// errRecalled ends a trip that has not begun.
var errRecalled = errors.New("the work was recalled")

// onTrip returns the context for one chunk, for one goroutine.
func onTrip(ctx context.Context, rank int, recall <-chan struct{}) context.Context {
	return context.WithValue(ctx, tripKey{}, &chunkTask{rank, recall})
}

// newSeat returns a wish for a call to one of some stores.
func (l *lanes) newSeat(m *honeyant.Map, e errand, size uint32, stores ...honeyant.StoreID) *seat {
	_, batches := l.s.o.Chunks.(batcher)
	s := &seat{errand: e, size: size, shares: batches, seated: make(chan struct{}), at: -1}
	use := tidying
	if e == copying {
		use = receiving
	}
	for _, id := range stores {
		store, _ := m.Store(id)
		s.to = append(s.to, stop{id, lane{store.Node, use}})
		s.shares = s.shares && !store.IsBucket()
	}
	return s
}

// board waits for a place in a call. After nil, the seat must be left.
func (l *lanes) board(ctx context.Context, s *seat) error {
	t, ok := ctx.Value(tripKey{}).(*chunkTask)
	if !ok {
		t = &chunkTask{rank: -1}
	}
	l.mu.Lock()
	s.rank = t.rank
	l.waiting = append(l.waiting, s)
	l.dispatchSoon()
	l.mu.Unlock()
	err := errRecalled
	select {
	case <-s.seated:
	case <-t.recall:
	case <-ctx.Done():
		err = honeyant.E("maintenance.board", honeyant.Unavailable, "", context.Cause(ctx))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.call == nil {
		s.left = true
		l.dispatchSoon()
		return err
	}
	*t = chunkTask{rank: -1}
	return nil
}

func (l *lanes) dispatchSoon() {
	if !l.due && len(l.waiting) > 0 {
		l.due = true
		time.AfterFunc(gathering, l.dispatch)
	}
}

// dispatch makes calls of the seats whose machines have room, the lowest rank first.
func (l *lanes) dispatch() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.due = false
	slices.SortStableFunc(l.waiting, func(a, b *seat) int { return cmp.Compare(a.rank, b.rank) })
	thin := map[route]bool{}
	for i, first := range l.waiting {
		if first.gone() {
			continue
		}
		from, ok := l.freest(first.from, first)
		if !ok {
			continue
		}
		to, ok := l.freest(first.to, first)
		r := route{first.errand, from, to}
		if !ok || first.shares && thin[r] {
			continue
		}
		seats, full := r.fill(l.waiting[i:])
		if !full && max(l.busy[r.from.lane], l.busy[r.to.lane]) >= laneCalls/2 {
			thin[r] = true // each call costs a sync, and these machines have work until more have come
			continue
		}
		c := &call{route: r, began: time.Now(), awaited: len(seats), done: make(chan struct{})}
		l.count(c, 1)
		for _, s := range seats {
			s.call = c
			close(s.seated)
		}
	}
	l.waiting = slices.DeleteFunc(l.waiting, (*seat).gone)
}

func (s *seat) gone() bool { return s.left || s.call != nil }

// fill returns the first seat and those that can go with it. full: they are always worth a call.
func (r route) fill(waiting []*seat) (seats []*seat, full bool) {
	seats, size := []*seat{waiting[0]}, waiting[0].size
	if !seats[0].shares {
		return seats, true
	}
	for _, s := range waiting[1:] {
		if len(seats) < replica.MaxBatch && size+s.size <= honeyant.ChunkSize && !s.gone() && r.fits(s) {
			seats, size = append(seats, s), size+s.size
		}
	}
	if len(seats) < replica.MaxBatch {
		seats = seats[:min(len(seats), callSeats)]
	}
	return seats, len(seats) >= callSeats/2 || size >= honeyant.ChunkSize/4
}

// freest returns the stop with room on the least busy machine. ok is false if there are stops, and
// none has room.
func (l *lanes) freest(stops []stop, s *seat) (best stop, ok bool) {
	least := 0
	for _, at := range stops {
		node := at.lane.node // its disk serves all lanes, its link only this one
		n := l.busy[lane{node, receiving}] + l.busy[lane{node, sending}] + l.busy[at.lane] + l.closed[at.lane]
		if (!ok || n < least) && l.room(at, s) {
			best, least, ok = at, n, true
		}
	}
	return best, ok || len(stops) == 0
}

func (l *lanes) room(at stop, s *seat) bool {
	most := laneCalls - l.closed[at.lane]
	if !s.shares {
		most = min(most, laneSingles)
	}
	return l.busy[at.lane] < most
}

func (r route) fits(s *seat) bool {
	return s.shares && s.errand == r.errand && slices.Contains(s.to, r.to) && (r.errand != copying || slices.Contains(s.from, r.from))
}

// count takes a call's places in its lanes, or gives them back.
func (l *lanes) count(c *call, n int) {
	took := time.Since(c.began)
	for _, at := range []stop{c.from, c.to} {
		if at == (stop{}) {
			continue
		}
		switch l.busy[at.lane] += n; {
		case took > slowCall:
			l.closed[at.lane] = min(l.closed[at.lane]+1, laneCalls-1)
		case took < slowCall/2 && n < 0:
			l.closed[at.lane] = max(l.closed[at.lane]-1, 0)
		}
	}
}

// ride makes a seat's call: together with the others in it, or else by alone. Options.StepTimeout
// bounds both.
func (l *lanes) ride(ctx context.Context, s *seat, ref honeyant.ChunkRef, alone func(context.Context) replica.Result) replica.Result {
	defer l.leave(s)
	if !s.shares {
		ctx, cancel := l.s.step(ctx)
		defer cancel()
		return alone(ctx)
	}
	c := s.call
	l.mu.Lock()
	s.at, c.refs = len(c.refs), append(c.refs, ref)
	l.mu.Unlock()
	l.leave(s)
	<-c.done
	return c.results[s.at]
}

// leave lets a call go ahead without waiting for this seat any more. The last seat to leave makes
// the call. Twice is harmless.
func (l *lanes) leave(s *seat) {
	c := s.call
	l.mu.Lock()
	last := false
	if !s.left {
		s.left = true
		c.awaited--
		last = c.awaited == 0
	}
	l.mu.Unlock()
	if !last {
		return
	}
	if len(c.refs) > 0 {
		c.results = l.run(c)
	}
	close(c.done)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.count(c, -1)
	l.dispatchSoon()
}

func (l *lanes) run(c *call) (results []replica.Result) {
	defer func() { // the other seats wait for their results
		if value := recover(); value != nil {
			err := worker.DefectsOf(l.s.ctx).Panicked("a call to store "+c.to.store.String(), value)
			results = slices.Repeat([]replica.Result{{Err: err}}, len(c.refs))
		}
	}()
	ctx, cancel := l.s.step(l.s.ctx)
	defer cancel()
	chunks := l.s.o.Chunks.(batcher)
	switch c.errand {
	case copying:
		return chunks.CopyAll(ctx, c.refs, c.to.store)
	case verifying:
		return chunks.VerifyAll(ctx, c.refs, c.to.store)
	}
	return chunks.DeleteAll(ctx, c.refs, c.to.store)
}

// visit reads back or deletes one replica, when its machine has room.
func (l *lanes) visit(ctx context.Context, s *seat, id honeyant.ChunkID, r honeyant.Replica, alone func(context.Context) replica.Result) replica.Result {
	if err := l.board(ctx, s); err != nil {
		return replica.Result{Err: err}
	}
	return l.ride(ctx, s, honeyant.ChunkRef{ID: id, Replicas: []honeyant.Replica{r}}, alone)
}

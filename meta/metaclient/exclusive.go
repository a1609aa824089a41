package metaclient

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// exclusives tracks the session's exclusive leases. They outlive an era of shared leases, but must
// all be reclaimed in each new era. Safe for concurrent use.
type exclusives struct {
	claimed atomic.Uint64 // the era in which all were last reclaimed; 0: none
	lost    atomic.Uint64 // how many times leases were lost
	// doubtful is set if the leader may have granted leases that this session does not know about.
	// It holds the time when the doubt arose, in nanoseconds since Session.born, or 0. The next
	// reclaim makes the leader recall such leases.
	doubtful  atomic.Int64
	lastDoubt atomic.Int64 // the same for the latest doubt; never reset

	mu      sync.Mutex // guards all below; lock order: mu before leases.mu
	handler *meta.ExclusiveHandler
	// asking counts the Takes and reclaims in flight. Their replies may be outdated, so leases that
	// are recalled or returned meanwhile are recorded and removed from them.
	asking   int
	moment   uint64
	gone     map[lease.OpenFile]uint64 // the moment of each recall or return
	returned map[lease.OpenFile]uint64 // the moment of each return
}

// WatchExclusive enables exclusive leases. Call it once, before Watch.
func (s *Session) WatchExclusive(h meta.ExclusiveHandler) {
	s.exclusives.mu.Lock()
	defer s.exclusives.mu.Unlock()
	s.exclusives.handler = &h
}

// ExclusiveEra reports whether exclusive leases may be used now: the session's leases are valid,
// and all were reclaimed in this era. n changes only when leases were lost.
func (s *Session) ExclusiveEra() (n uint64, ok bool) {
	era, ok := s.Era()
	return s.exclusives.lost.Load(), ok && s.exclusives.claimed.Load() == era
}

// Return returns exclusive leases to the leader. All changes made under them must be flushed and
// acknowledged first.
func (s *Session) Return(ctx context.Context, files []lease.OpenFile) error {
	_, err := s.Downgrade(ctx, files, nil)
	return err
}

// Downgrade is Return, but asks for shared leases on the inodes whose attributes are in keep. It
// reports which were granted.
func (s *Session) Downgrade(ctx context.Context, files []lease.OpenFile, keep []honeyant.Attr) (meta.Held, error) {
	if err := s.dead(); err != nil {
		return meta.Held{}, err
	}
	ctx, cancel := s.c.withDeadline(ctx)
	defer cancel()
	if err := s.reportOpens(ctx, files); err != nil { // the leases implied these opens
		return meta.Held{}, err
	}
	s.exclusives.noteGone(files, true)
	stamp, epoch := s.opens.next(), s.leases.validEpoch(s.o.now())
	era, _ := s.Era()
	var held meta.Held
	err := inParts(files, func(part []lease.OpenFile) error {
		r := returnRequest{s.id, meta.Returned{Epoch: epoch, Stamp: stamp, Files: part}}
		var grant lease.Grant
		if len(part) == len(files) {
			r.Keep = keep
			defer func() { held = s.leases.held(era, &grant) }()
		}
		return s.noteFenced(s.control.ask(ctx, &rpcCall{
			method: methodReturn, grant: &grant,
			direct: func(ctx context.Context, l *meta.Leader) (err error) {
				grant, err = l.Downgrade(ctx, r.session, r.Returned)
				return err
			},
			encode: func() []byte { return s.o.marshal(r.fields) },
		}))
	})
	return held, err
}

// recalled passes a recall of exclusive leases to the handler.
func (x *exclusives) recalled(r *lease.Recall) {
	x.noteGone(r.Exclusive, false)
	x.mu.Lock()
	h := x.handler
	x.mu.Unlock()
	if h != nil && h.Read != nil && len(r.Read) > 0 {
		h.Read(r.Read)
	}
	if h != nil {
		h.Recall(r.Exclusive)
	}
}

// noteGone records that leases were recalled or returned, for the calls in flight.
func (x *exclusives) noteGone(files []lease.OpenFile, returned bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.moment++
	if x.asking > 0 {
		for _, f := range files {
			x.gone[f] = x.moment
			if returned {
				x.returned[f] = x.moment
			}
		}
	}
}

// take runs a Take, and removes the leases that are no longer valid from its reply.
func (s *Session) take(ctx context.Context, op *meta.Take, t *callOptions) (reply meta.Reply, err error) {
	if s.opens.isReleased(lease.OpenFile{Volume: op.Volume, Ino: op.Ino}) {
		s.reportReleases(ctx, s.o.Attempt) // or two sessions' stale opens block each other
	}
	may, end := t.beginTake(s, op.Volume)
	call := &meta.Call{Session: s.id, Stamp: s.opens.next(), Lease: may, Unchecked: may, Op: op}
	reply, t.grant, err = s.c.doWatched(ctx, call, s.doubt)
	r, _ := reply.(*meta.TakeReply)
	end(r)
	return reply, err
}

// beginTake starts a call that may grant exclusive leases, and reports whether it may ask for them.
// end removes those that are no longer valid from the reply, which may be nil.
func (t *callOptions) beginTake(s *Session, volume honeyant.VolumeID) (may bool, end func(*meta.TakeReply)) {
	x := &s.exclusives
	h, began := x.begin()
	era, ok := s.ExclusiveEra()
	return t.lease && h != nil && ok, func(r *meta.TakeReply) {
		// With this lock, a reclaim either lists the leases granted here, or has begun a new era
		// that the check below sees.
		x.mu.Lock()
		defer x.mu.Unlock()
		if x.asking--; r == nil || !r.Granted {
			return
		}
		if now, still := s.ExclusiveEra(); !s.leases.holds(&t.grant, s.o.now()) || !still || now != era {
			s.doubt()
			*r = meta.TakeReply{}
			return
		}
		var denied []honeyant.Ino
		for n, ino := range r.Held {
			gone := x.gone
			if n == 0 && t.want.Recalled {
				gone = x.returned
			}
			if gone[lease.OpenFile{Volume: volume, Ino: ino}] > began {
				denied = append(denied, ino)
			}
		}
		if len(denied) > 0 {
			s.doubt()
		}
		if r.Deny(denied); r.Granted && t.want.Took != nil {
			t.want.Took(r)
		}
	}
}

// doubt records that the leader may have granted a lease that this session does not hold: the reply
// to a Take was lost or discarded, or a reclaim may arrive after a return.
func (s *Session) doubt() {
	now := int64(time.Since(s.born)) + 1
	s.exclusives.lastDoubt.Store(now)
	s.exclusives.doubtful.CompareAndSwap(0, now)
}

// ripe reports whether a doubt is older than Options.Attempt. By then the doubtful call has reached
// the leader, or never will.
func ripe(s *Session, doubt int64) bool {
	return time.Since(s.born)-time.Duration(doubt) > s.o.Attempt
}

// begin records that a Take or reclaim is in flight. The caller decrements asking when it ends.
func (x *exclusives) begin() (h *meta.ExclusiveHandler, moment uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.asking++; x.asking == 1 {
		x.gone, x.returned = map[lease.OpenFile]uint64{}, map[lease.OpenFile]uint64{}
	}
	return x.handler, x.moment
}

// used reports whether the session uses exclusive leases.
func (x *exclusives) used() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.handler != nil
}

// unclaimed reports whether the exclusive leases must be reclaimed: in a new era, or when a doubt
// is ripe.
func (s *Session) unclaimed() bool {
	s.leases.mu.Lock()
	era := s.leases.era
	s.leases.mu.Unlock()
	since := s.exclusives.doubtful.Load()
	return s.exclusives.used() && (since != 0 && ripe(s, since) || s.exclusives.claimed.Load() != era)
}

// claim reclaims all exclusive leases from this era's leader. After a failure, the next renewal
// tries again.
func (s *Session) claim() {
	s.leases.mu.Lock()
	era, epoch := s.leases.era, s.leases.epoch
	s.leases.mu.Unlock()
	x := &s.exclusives
	doubtful := x.doubtful.Swap(0)
	if last := x.lastDoubt.Load(); !ripe(s, last) { // this reclaim may come before the doubtful call
		x.doubtful.CompareAndSwap(0, last)
	}
	h, began := x.begin()
	defer func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.asking--
	}()
	if h == nil {
		return // the session is being closed
	}
	said := h.Held()
	var mu sync.Mutex // guards lost
	var lost []lease.OpenFile
	err := inPartsToLast(said, func(part []lease.ReclaimedFile, last bool) error {
		gone, err := s.reclaim(&reclaimRequest{session: s.id, epoch: epoch, stamp: s.opens.next(), files: part, last: last})
		mu.Lock()
		defer mu.Unlock()
		lost = append(lost, gone...)
		return err
	})
	if err != nil {
		x.doubtful.CompareAndSwap(0, doubtful)
		s.kick()
		return // after Stale, the next renewal learns the new epoch
	}
	if x.anyReturned(said, began) {
		s.doubt()
	}
	if len(lost) > 0 {
		lost = x.stillHeld(lost, began, said, h.Held())
	}
	if len(lost) > 0 {
		x.lost.Add(1)
		s.o.Log.Warn("exclusive leases were lost", "session", s.id, "inodes", len(lost))
		h.Lost(lost)
	}
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	if s.leases.era == era {
		x.claimed.Store(era)
		s.leases.declared = epoch
	}
	s.kick()
}

// anyReturned reports whether one of the claimed leases was returned since began.
func (x *exclusives) anyReturned(claimed []lease.ReclaimedFile, began uint64) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.ContainsFunc(claimed, func(f lease.ReclaimedFile) bool { return x.returned[f.OpenFile] > began })
}

// stillHeld filters the leases that a reclaim reported as lost. It removes those that were recalled
// or returned since began, and those whose state differs between said and now. A reclaim is resent
// if its reply is lost, and the leader may have received newer changes to such a file in between.
// If the lease really is lost, the leader refuses those changes.
func (x *exclusives) stillHeld(lost []lease.OpenFile, began uint64, said, now []lease.ReclaimedFile) []lease.OpenFile {
	as := map[lease.OpenFile]lease.ReclaimedFile{}
	for _, f := range said {
		as[f.OpenFile] = f
	}
	same := map[lease.OpenFile]bool{}
	for _, f := range now {
		same[f.OpenFile] = as[f.OpenFile] == f
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.DeleteFunc(lost, func(f lease.OpenFile) bool { return !same[f] || x.gone[f] > began })
}

func (s *Session) reclaim(r *reclaimRequest) (lost []lease.OpenFile, err error) {
	ttl := max(time.Duration(s.ttl.Load()), time.Second)
	ctx, cancel := context.WithTimeoutCause(s.ctx, ttl, errors.New("reclaim: no answer within a TTL"))
	defer cancel()
	err = s.control.ask(ctx, &rpcCall{
		method: methodReclaim,
		failed: s.doubt,
		direct: func(ctx context.Context, l *meta.Leader) (err error) {
			lost, err = l.Reclaim(ctx, r.session, lease.Claim{Epoch: r.epoch, Stamp: r.stamp, Files: r.files, Last: r.last})
			return err
		},
		encode: func() []byte { return s.o.marshal(r.fields) },
		decode: func(body []byte) error {
			return wire.Receive(body, func(c *wire.Codec) { wire.Slice(c, &lost, maxOpens, openFile) })
		},
	})
	return lost, s.noteFenced(err)
}

// loseAll tells the handler that a dead session has lost all its leases.
func (x *exclusives) loseAll() {
	x.mu.Lock()
	h := x.handler
	x.mu.Unlock()
	x.lost.Add(1)
	if h == nil {
		return
	}
	var lost []lease.OpenFile
	for _, f := range h.Held() {
		lost = append(lost, f.OpenFile)
	}
	if len(lost) > 0 {
		h.Lost(lost)
	}
}

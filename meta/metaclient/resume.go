package metaclient

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
)

// A session can continue in another process, so that its locks and open files survive a restart.
// Sequence numbers, stamps and chunk counters must never repeat. So each process has a generation,
// which forms their upper bits.

// Saved holds what the next process needs to resume a session.
type Saved struct {
	ID          honeyant.SessionID
	Incarnation uint32
	Generation  uint16 // of the next process; rises with every start, even a failed one
}

// Sent identifies a change by its slot and sequence number.
type Sent struct {
	Slot uint32
	Seq  uint64
}

// Unanswered is a change that an earlier process had sent.
type Unanswered struct {
	Sent
	// Probe is an operation with the same code that always fails. It is sent with the change's slot
	// and seq. So it either gets the change's stored reply, or keeps the change from ever running.
	Probe   meta.Op
	Outcome func(meta.Reply, error)
}

const (
	seqBits   = 40 // bits for one process's sequence numbers and stamps
	chunkBits = 32 // bits for one process's chunks, of the 48 in a ChunkID
)

// Saved returns the state from which the next process can resume the session. ok is false if the
// generations are used up.
func (s *Session) Saved() (saved Saved, ok bool) {
	return Saved{ID: s.id, Incarnation: s.incarnation, Generation: s.generation + 1}, s.generation < math.MaxUint16
}

// FirstChunk returns this process's first chunk counter. Lower ones belong to earlier processes.
func (s *Session) FirstChunk() uint64 { return uint64(s.generation) << chunkBits }

// Resume continues a session after its process has ended. Nothing may use that process's leases any
// more when Watch is called, or after watchWithin. open lists the session's open files, which count
// as open until Settled is called. flush identifies the Flush that was in flight, or is nil. This
// process's first Flush must repeat that one, and is sent with the same slot and seq. Resume
// returns Fenced if the session is dead.
func Resume(ctx context.Context, o Options, from Saved, open []lease.OpenFile, flush *Sent, sent ...Unanswered) (*Session, error) {
	o = o.withDefaults()
	c := &client{o: o}
	s := &Session{
		c: c, control: c.forControl(), o: o, id: from.ID, incarnation: from.Incarnation, slots: newSlotTable(), opens: newOpenFiles(),
		born: time.Now(), wake: make(chan struct{}, 1), generation: from.Generation, inherited: open,
	}
	s.repeat.Store(flush)
	s.ttl.Store(int64(4 * time.Second))
	s.ctx, s.end = context.WithCancelCause(context.Background())
	first := uint64(from.Generation) << seqBits
	for i := range s.slots.seq {
		s.slots.seq[i] = first
	}
	s.opens.stamp = first
	if flush != nil {
		s.slots.hold(flush.Slot)
	}
	for _, f := range open {
		s.opens.openedUnsaid(f)
	}
	ctx, cancel := c.withDeadline(ctx)
	defer cancel()
	if err := s.takeOver(ctx, sent); err != nil {
		s.end(err)
		return nil, err
	}
	// Delay renewals until Watch is called. A renewal that wants no leases would give up those that
	// the journal depends on.
	s.watched = make(chan struct{})
	s.work.Go(func() {
		select {
		case <-s.watched:
		case <-time.After(watchWithin):
		case <-s.ctx.Done():
			return
		}
		s.keepAlive()
	})
	return s, nil
}

// watchWithin is how long a resumed session waits for Watch before it renews without leases.
const watchWithin = 5 * time.Second

// meet learns the leader's epoch. It renews with epoch 0, which leaves the session's leases at the
// leader untouched. The earlier process's journal depends on them.
func (s *Session) meet() {
	ctx, cancel := context.WithTimeoutCause(s.ctx, s.o.Attempt, errors.New("renewal: no answer"))
	defer cancel()
	var r meta.Renewal
	err := s.control.ask(ctx, &rpcCall{
		method: methodRenew,
		direct: func(ctx context.Context, l *meta.Leader) (err error) {
			r, err = l.RenewLeases(ctx, s.id, 0, true)
			return err
		},
		encode: func() []byte {
			q := renewRequest{session: s.id, want: true}
			return s.o.marshal(q.fields)
		},
		decode: func(body []byte) error {
			return wire.Receive(body, func(c *wire.Codec) { renewalFields(c, &r) })
		},
	})
	if s.noteFenced(err) != nil {
		return
	}
	s.ttl.Store(int64(max(r.TTL, 100*time.Millisecond)))
	s.epoch.Store(r.Epoch)
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	s.leases.epoch, s.leases.era = r.Epoch, 1 // declared after the journal's leases are reclaimed
}

// takeOver learns the outcomes of the earlier process's changes, and makes the leader refuse any
// that are still in transit.
func (s *Session) takeOver(ctx context.Context, sent []Unanswered) error {
	for {
		s.meet()
		if err := s.dead(); err != nil {
			return err
		}
		if s.epoch.Load() != 0 {
			break
		}
		select {
		case <-ctx.Done():
			return ended(ctx, errors.New("no leader answers"))
		case <-time.After(firstPause):
		}
	}
	// An exclusive lease may be all that keeps a deleted open file, and this process gives up the
	// leases that its journal does not need.
	if err := s.reportOpens(ctx, s.inherited); err != nil {
		return err
	}
	if err := s.c.probe(ctx, s.id, sent); err != nil {
		return err
	}
	// Send a no-op in each slot, so that any later arrival with a lower seq is refused.
	nothing := &meta.Unlock{Volume: honeyant.MainVolume, Ino: honeyant.RootIno, Lock: filelock.Lock{Kind: filelock.Posix, End: filelock.MaxEnd}}
	faults := make([]error, meta.MaxSlots)
	var all sync.WaitGroup
	for slot := range faults {
		if flush := s.repeat.Load(); flush != nil && int(flush.Slot) == slot {
			continue // reserved for the repeat; a Flush still in transit there is identical
		}
		s.slots.seq[slot]++
		// Without Retry, the leader would not record a no-op in the slot.
		call := &meta.Call{Session: s.id, Slot: uint32(slot), Seq: s.slots.seq[slot], Retry: true, Op: nothing}
		all.Go(func() { _, faults[slot] = s.c.do(ctx, call) })
	}
	all.Wait()
	return s.noteFenced(errors.Join(faults...))
}

// probe learns the outcomes of changes. There may be one in each slot, so it asks for all at once.
func (c *client) probe(ctx context.Context, id honeyant.SessionID, sent []Unanswered) error {
	replies, faults := make([]meta.Reply, len(sent)), make([]error, len(sent))
	var all errgroup.Group
	all.SetLimit(meta.MaxSlots)
	for n, u := range sent {
		all.Go(func() error {
			replies[n], faults[n] = c.do(ctx, &meta.Call{Session: id, Slot: u.Slot, Seq: u.Seq, Retry: true, Op: u.Probe})
			if unknown(faults[n]) {
				return faults[n]
			}
			return nil
		})
	}
	err := all.Wait()
	for n, u := range sent {
		if !unknown(faults[n]) {
			u.Outcome(replies[n], faults[n])
		}
	}
	return err
}

// repeated returns the slot and seq of the earlier process's unfinished Flush, if op is this
// process's first Flush. The slot is already reserved.
func (s *Session) repeated(op meta.Op) (slot uint32, seq uint64, ok bool) {
	if _, flush := op.(*meta.Flush); !flush {
		return 0, 0, false
	}
	sent := s.repeat.Swap(nil)
	if sent == nil {
		return 0, 0, false
	}
	return sent.Slot, sent.Seq, true
}

// Settled releases the open files inherited through Resume. Call it after reopening those that are
// still needed.
func (s *Session) Settled() {
	for _, f := range s.inherited {
		s.opens.close(f)
	}
	s.inherited = nil
}

// Leave detaches this process from the session without closing it. Afterwards the leader knows all
// open files and locks, and no lease is in use. The session lives on until the leader times it out.
func (s *Session) Leave(ctx context.Context) error {
	s.mu.Lock()
	was := s.closed
	s.closed = true
	s.mu.Unlock()
	if was {
		return nil
	}
	ctx, cancel := s.c.withDeadline(ctx)
	defer cancel()
	err := s.dead()
	if err == nil {
		saying := s.opens.list()
		said := make(chan error, 1) // buffered: the report has a longer deadline than ctx
		go func() { said <- s.reassert(s.ctx, 0, 0, saying, false) }()
		select {
		case err = <-said:
		case <-ctx.Done():
			err = ended(ctx, errors.New("no leader answers"))
		}
		saying.end(err == nil)
		s.reportReleases(s.ctx, time.Duration(s.ttl.Load()))
		s.returnAllLeases()
	}
	s.end(errors.New("the session is left to another process"))
	s.work.Wait()
	return err
}

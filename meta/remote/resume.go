package remote

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/rpc/wire"
)

// A session can go on in another process, so that its locks and what it has open outlive the one
// that had it. Numbers that must not come twice (of changes, stamps and chunks) begin anew in each
// process, above those of all before: its generation is in their upper bits.

// Saved is what the next process needs to go on with a session.
type Saved struct {
	ID          honeyant.SessionID
	Incarnation uint32
	Generation  uint16 // of the next process: one more each time, whether it gets far or not
}

// Sent is the number of a change.
type Sent struct {
	Slot uint32
	Seq  uint64
}

// Unanswered is a change that an earlier process had sent.
type Unanswered struct {
	Sent
	// Probe is an operation of the same code that always fails. Sent under the change's number, it
	// gets the change's stored answer, or else keeps the change from ever running.
	Probe   meta.Op
	Outcome func(meta.Reply, error)
}

const (
	seqBits   = 40 // changes of a slot, and stamps, of one process
	chunkBits = 32 // chunks of one process; a ChunkID has 48 bits for them all
)

// Saved returns how to go on with the session when this process is gone; ok false: too many have
// had it.
func (s *Session) Saved() (saved Saved, ok bool) {
	return Saved{ID: s.id, Incarnation: s.incarnation, Generation: s.generation + 1}, s.generation < math.MaxUint16
}

// FirstChunk returns the number below which all chunks are those of earlier processes.
func (s *Session) FirstChunk() uint64 { return uint64(s.generation) << chunkBits }

// Resume goes on with a session whose process has ended, and whose leases have. open is what it has
// open; it counts as open until Settled. flush is the Flush that was in progress, nil if there was
// none: the first one of this process is the same, and asked for under that number. Fenced: the
// session is over.
func Resume(ctx context.Context, o Options, from Saved, open []meta.OpenFile, flush *Sent, sent ...Unanswered) (*Session, error) {
	o = o.withDefaults()
	c := &client{o: o}
	s := &Session{
		c: c, control: &client{o: o, also: c}, o: o, id: from.ID, incarnation: from.Incarnation, slots: newSlotTable(), opens: newOpenFiles(),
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
	// A renewal that wants no leases gives back those that the journal rests on.
	s.watched = make(chan struct{})
	s.work.Go(func() {
		select {
		case <-s.watched:
		case <-time.After(watchWithin):
		case <-s.ctx.Done():
		}
		s.keepAlive()
	})
	return s, nil
}

// watchWithin is how soon somebody who has use for leases calls Watch.
const watchWithin = 5 * time.Second

// meet learns the leader's epoch. It asks for leases of an unknown one, which changes none that the
// leader counts: the journal of the earlier process rests on them.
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
	s.leases.epoch, s.leases.era = r.Epoch, 1 // declared when the journal's leases are claimed
}

// takeOver makes the leader refuse what the earlier process may have sent and is still on its way.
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
	for _, u := range sent {
		r, err := s.c.do(ctx, &meta.Call{Session: s.id, Slot: u.Slot, Seq: u.Seq, Retry: true, Op: u.Probe})
		if unknown(err) {
			return err
		}
		u.Outcome(r, err)
	}
	// A change that changes nothing, in each slot: what comes after it with a lower number is
	// refused.
	nothing := &meta.Unlock{Volume: honeyant.MainVolume, Ino: honeyant.RootIno, Lock: meta.FileLock{Kind: meta.LockPosix, End: filelock.MaxEnd}}
	faults := make([]error, meta.MaxSlots)
	var all sync.WaitGroup
	for slot := range faults {
		if flush := s.repeat.Load(); flush != nil && int(flush.Slot) == slot {
			continue // until it is repeated; what is on its way there is the same
		}
		s.slots.seq[slot]++
		call := &meta.Call{Session: s.id, Slot: uint32(slot), Seq: s.slots.seq[slot], Retry: true, Op: nothing} // else it is not remembered
		all.Go(func() { _, faults[slot] = s.c.do(ctx, call) })
	}
	all.Wait()
	return s.noteFenced(errors.Join(faults...))
}

// repeated returns the number of the Flush that an earlier process had in progress, for the first
// one of this; its slot is taken.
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

// Settled says that all is open again that an earlier process had open, or is not wanted any more.
func (s *Session) Settled() {
	for _, f := range s.inherited {
		s.opens.close(f)
	}
	s.inherited = nil
}

// Leave ends this process's part in the session: the leader knows all that is open and locked, and
// no lease is in use. The session lives on for as long as the leader has patience with its silence.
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
		err = s.reassertWithin(ctx, saying)
		saying.end(err == nil)
		s.reportReleases(s.ctx, time.Duration(s.ttl.Load()))
		s.returnAllLeases()
	}
	s.end(errors.New("the session is left to another process"))
	s.work.Wait()
	return err
}

// reassertWithin says what is open; its own deadline is longer than ctx may last.
func (s *Session) reassertWithin(ctx context.Context, saying *saying) error {
	said := make(chan error, 1) // 1: nobody may wait any more
	go func() { said <- s.reassert(s.ctx, 0, 0, saying, false) }()
	select {
	case err := <-said:
		return err
	case <-ctx.Done():
		return ended(ctx, errors.New("no leader answers"))
	}
}

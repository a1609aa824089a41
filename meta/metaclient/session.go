package metaclient

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/timeouts"
)

// Session is one client of the metadata leader, alive until Close or until the leader declares it
// dead. It implements meta.Doer. Safe for concurrent use.
type Session struct {
	c           *client // for operations
	control     *client // for all else, so that a blocked operation does not mute the leader here
	o           Options
	id          honeyant.SessionID
	incarnation uint32
	slots       *slotTable
	opens       *openFiles

	epoch    atomic.Uint64 // the newest epoch seen
	asserted atomic.Uint64 // the newest epoch whose leader knows all open files
	// assertedTerm is the lease term in which all open files were last reported.
	assertedTerm atomic.Uint64
	heard        atomic.Int64 // when the last acknowledged renewal was sent, in ns since born
	ttl          atomic.Int64 // nanoseconds
	leaseTTL     atomic.Int64 // nanoseconds
	renewals     renewalTimes
	policies     atomic.Uint64 // of the last renewal
	onOwners     atomic.Pointer[func(stamp uint64)]
	born         time.Time

	ctx     context.Context // cancelled, with a cause, when the session ends
	end     context.CancelCauseFunc
	fenced  atomic.Bool
	expired atomic.Bool   // set before fenced
	wake    chan struct{} // triggers a renewal; capacity 1
	leases  leases
	unused  atomic.Int32 // renewals since the leases were last used

	exclusives exclusives

	generation uint16           // number of earlier processes that had the session
	inherited  []lease.OpenFile // counted as open until Settled
	repeat     atomic.Pointer[Sent]
	watched    chan struct{} // closed by Watch; nil unless resumed

	mu     sync.Mutex // guards below
	closed bool
	work   sync.WaitGroup // goroutines
}

// Open starts a session. It lasts until Close, or until the leader times it out.
func Open(ctx context.Context, o Options) (*Session, error) {
	o = o.withDefaults()
	c := &client{o: o}
	ctx, cancel := c.withDeadline(ctx)
	defer cancel()
	sent := time.Now()
	reply, err := c.do(ctx, &meta.Call{Op: &meta.OpenSession{Node: o.Node, Name: o.Name}})
	if err != nil {
		return nil, err
	}
	r, ok := reply.(*meta.SessionReply)
	if !ok {
		return nil, honeyant.E("remote.Open", honeyant.Internal, "", errors.New("not a session's reply"))
	}
	s := &Session{
		c: c, control: c.forControl(), o: o, id: r.Session, incarnation: r.Incarnation, slots: newSlotTable(), opens: newOpenFiles(),
		born: sent, wake: make(chan struct{}, 1),
	}
	s.epoch.Store(r.Epoch)
	s.leases.epoch, s.leases.declared, s.leases.era = r.Epoch, r.Epoch, 1
	s.asserted.Store(r.Epoch)
	s.ttl.Store(int64(4 * time.Second))
	s.ctx, s.end = context.WithCancelCause(context.Background())
	s.work.Go(s.keepAlive)
	return s, nil
}

// ID returns the session's ID, which is never reused.
func (s *Session) ID() honeyant.SessionID { return s.id }

// Incarnation returns the cluster's incarnation when the session was opened.
func (s *Session) Incarnation() uint32 { return s.incarnation }

// Epoch returns the leadership epoch that the session last heard of.
func (s *Session) Epoch() uint64 { return s.epoch.Load() }

// Fenced reports whether the leader has declared the session dead.
func (s *Session) Fenced() bool { return s.fenced.Load() }

// Expired reports whether the session is dead, but the next one can store its changes.
func (s *Session) Expired() bool { return s.expired.Load() }

// AfterFenced calls f, in a goroutine of its own, when the leader has declared the session dead.
func (s *Session) AfterFenced(f func()) {
	context.AfterFunc(s.ctx, func() {
		if errors.Is(context.Cause(s.ctx), honeyant.Fenced) {
			f()
		}
	})
}

// Silence returns the time since the last acknowledged renewal was sent.
func (s *Session) Silence() time.Duration {
	return time.Since(s.born) - time.Duration(s.heard.Load())
}

// Policies returns meta.Renewal.Policies as it was at most age ago.
func (s *Session) Policies() (stamp uint64, age time.Duration) {
	age = s.Silence()
	return s.policies.Load(), age
}

// WatchOwners has f called with meta.Renewal.Owners after each renewal. f must not block.
func (s *Session) WatchOwners(f func(stamp uint64)) { s.onOwners.Store(&f) }

// SilentNodes lists the nodes that left a call unanswered within d, such as a leader that has died.
func (s *Session) SilentNodes(d time.Duration) []honeyant.NodeID { return s.c.silentWithin(d) }

// Status returns the numbers of busy slots and of open files.
func (s *Session) Status() (slotsBusy, openFiles int) { return s.slots.used(), s.opens.len() }

// Do implements meta.Doer. Besides the operation's own errors, it returns Fenced, Unavailable (the
// deadline passed) and Interrupted (ctx was cancelled). After the last two, the change may have run
// or may still run, so follow such a Lock with an Unlock. The caller may reuse op once Do has
// returned.
func (s *Session) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	return s.call(ctx, op, &callOptions{})
}

func (s *Session) call(ctx context.Context, op meta.Op, t *callOptions) (meta.Reply, error) {
	if err := s.dead(); err != nil {
		return nil, err
	}
	ctx, cancel := s.c.withDeadline(ctx)
	defer cancel()
	var reply meta.Reply
	var err error
	switch o := op.(type) {
	case *meta.Release:
		s.opens.close(lease.OpenFile{Volume: o.Volume, Ino: o.Ino})
		return &meta.Done{}, nil
	case *meta.Open:
		f := lease.OpenFile{Volume: o.Volume, Ino: o.Ino}
		stamp, end := s.opens.begin(&f)
		defer end()
		if reply, t.grant, err = s.leases.read(ctx, s.c, &meta.Call{Session: s.id, Stamp: stamp, Lease: t.lease, Op: op}); err == nil {
			s.opens.opened(f)
		}
	case *meta.Take:
		reply, err = s.take(ctx, o, t)
	default:
		if meta.ReadOnly(op) {
			reply, t.grant, err = s.leases.read(ctx, s.c, &meta.Call{Session: s.id, Lease: t.lease, Op: op})
		} else {
			reply, err = s.change(ctx, op, t)
		}
	}
	return reply, s.noteFenced(err)
}

// dead returns an error if the session has ended.
func (s *Session) dead() error {
	fenced := s.fenced.Load()
	if s.Expired() {
		return honeyant.E("remote.Do", honeyant.Fenced, "", meta.ErrExpired)
	}
	if fenced {
		return honeyant.E("remote.Do", honeyant.Fenced, "", nil)
	}
	if s.ctx.Err() != nil {
		return honeyant.E("remote.Do", honeyant.Unavailable, "", context.Cause(s.ctx))
	}
	return nil
}

// noteFenced fences the session if err is Fenced. It returns err.
func (s *Session) noteFenced(err error) error {
	if errors.Is(err, meta.ErrExpired) {
		s.expired.Store(true)
	}
	if errors.Is(err, honeyant.Fenced) {
		s.fence()
	}
	return err
}

// fence records that the leader has declared the session dead. A renewal in flight during Close
// also gets Fenced. That is expected, so nobody is notified.
func (s *Session) fence() {
	s.mu.Lock()
	closing := s.closed
	s.mu.Unlock()
	if s.fenced.Swap(true) || closing {
		return
	}
	s.o.cameBack(s)
	s.o.Log.Error("metadata session is dead", "session", s.id)
	s.end(honeyant.E("remote.Session", honeyant.Fenced, "", nil))
	s.leases.end()
	go s.exclusives.loseAll() // in the background: the caller may hold locks that it needs
	if s.o.OnFenced != nil {
		go s.o.OnFenced() // not in s.work: it may call Close, which waits for that
	}
}

// change runs a change, and retries it while it is Busy waiting for other sessions' leases. It
// frees the slot between attempts, so that it does not block other calls.
func (s *Session) change(ctx context.Context, op meta.Op, t *callOptions) (meta.Reply, error) {
	if mayDelete(op) { // Cover promises that these have no unreported opens
		if err := s.reportOpens(ctx, t.want.Cover); err != nil {
			return nil, err
		}
	}
	reply, err := s.inSlot(ctx, op, t, nil)
	for errors.Is(err, honeyant.Busy) {
		reply, err = s.inSlot(ctx, op, t, err)
	}
	return reply, err
}

// inSlot sends a change once, in a free slot. busy is the previous attempt's error, or nil.
func (s *Session) inSlot(ctx context.Context, op meta.Op, t *callOptions, busy error) (meta.Reply, error) {
	// A leader in this process would take it unencoded, but resolve could not copy it. The records
	// of a Flush were checked when they were made.
	if op.Code() != meta.CodeFlush {
		if _, err := wire.Newest.Size(op.Fields); err != nil {
			return nil, err
		}
	}
	slot, seq, ok := s.repeated(op)
	again := ok
	if !again {
		slot, seq, ok = s.slots.take(ctx, s.ctx.Done(), busy != nil)
	}
	if !ok {
		if err := s.dead(); err != nil {
			return nil, err
		}
		return nil, ended(ctx, cmp.Or(busy, errors.New("all slots are busy")))
	}
	if busy != nil {
		defer s.slots.next()
	}
	call := &meta.Call{Session: s.id, Slot: slot, Seq: seq, Lease: t.lease, Cover: t.want.Cover, Retry: again, Op: op}
	if t.want.Sending != nil {
		t.want.Sending(slot, seq)
	}
	mk, opens := op.(*meta.Make)
	if opens = opens && mk.Open; opens {
		stamp, end := s.opens.begin(nil)
		defer end()
		call.Stamp = stamp
	}
	reply, err := t.send(ctx, s, call)
	if unknown(err) {
		t.open = true
		s.resolve(call, t.want.Settled, err)
		return nil, err
	}
	s.slots.give(slot)
	if e, ok := reply.(*meta.EntryReply); ok && err == nil && opens {
		f := lease.OpenFile{Volume: mk.Volume, Ino: e.Attr.Ino}
		if e.Existed { // the caller opens an existing file separately, or under a lease
			s.opens.unwanted(f)
		} else {
			s.opens.opened(f)
		}
	}
	return reply, err
}

// send sends a change. With Want.Hold, it asks for the lease on a file that it creates and opens.
func (t *callOptions) send(ctx context.Context, s *Session, call *meta.Call) (reply meta.Reply, err error) {
	mk, ok := call.Op.(*meta.Make)
	if !ok || !mk.Open || !t.want.Hold {
		reply, t.grant, err = s.c.doLeased(ctx, call)
		return reply, err
	}
	may, end := t.beginTake(s, mk.Volume)
	call.Hold = may
	reply, t.grant, err = s.c.doWatched(ctx, call, s.doubt)
	var taken *meta.TakeReply
	if e, ok := reply.(*meta.EntryReply); ok {
		taken = e.Taken
	}
	end(taken)
	return reply, err
}

// mayDelete reports whether the change may delete inodes.
func mayDelete(op meta.Op) bool {
	switch op.(type) {
	case *meta.Make, *meta.Link, *meta.SetAttr, *meta.SetXattr, *meta.RemoveXattr, *meta.Commit:
		return false
	}
	return true
}

// unknown reports whether err leaves the outcome of a change unknown.
func unknown(err error) bool {
	return errors.Is(err, honeyant.Unavailable) || errors.Is(err, honeyant.Interrupted)
}

// resolve retries an abandoned change in the background until its outcome is known (W1). It copies
// the operation, because the caller may reuse the original.
func (s *Session) resolve(call *meta.Call, settled func(), cause error) {
	op, err := meta.DecodeOp(meta.EncodeOpAt(wire.Newest, call.Op))
	if err != nil {
		panic("remote: an operation does not decode: " + err.Error())
	}
	again := *call
	again.Op, again.Retry, again.Hold = op, true, false
	s.slots.leave(again.Slot)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	s.o.Log.Warn("outcome of a metadata change is unknown; retrying", "op", op.Code(), "cause", cause)
	s.work.Go(func() {
		reply, err := s.c.do(s.ctx, &again)
		if s.noteFenced(err); s.ctx.Err() != nil {
			return
		}
		if e, ok := reply.(*meta.EntryReply); ok && err == nil {
			if mk, ok := op.(*meta.Make); ok && mk.Open {
				s.opens.unwanted(lease.OpenFile{Volume: mk.Volume, Ino: e.Attr.Ino})
			}
		}
		if settled != nil {
			settled()
		}
		s.slots.give(again.Slot) // unblocks later changes (W7)
	})
}

// keepAlive renews the session until it ends. It also sends releases, and in each new epoch or term
// reports the open files and reclaims the exclusive leases.
func (s *Session) keepAlive() {
	// Only one job of each kind runs at a time.
	asserting, releasing, claiming := make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
	expiring := make(chan struct{}, 1)
	for {
		ttl := time.Duration(s.ttl.Load())
		began := time.Since(s.born)
		again := s.renew(ttl)
		select {
		case releasing <- struct{}{}: // in the background: renewals must continue
			s.work.Go(func() {
				s.reportReleases(s.ctx, ttl)
				<-releasing
			})
		default:
		}
		startDrop(s, expiring)
		if s.unclaimed() {
			select {
			case claiming <- struct{}{}:
				s.work.Go(func() {
					s.claim()
					<-claiming
				})
			default:
			}
		}
		if term := s.leases.newest(); s.asserted.Load() != s.epoch.Load() || term != 0 && s.assertedTerm.Load() != term {
			select {
			case asserting <- struct{}{}:
				s.work.Go(func() {
					s.assert(s.epoch.Load(), term)
					<-asserting
				})
			default:
			}
		}
		if again {
			continue
		}
		select {
		case <-s.ctx.Done():
			return
		case <-s.wake:
		case <-time.After(s.renewPause(ttl, began)):
		}
	}
}

// renew sends one renewal, and reports whether another should follow at once. After a failure,
// keepAlive's next round tries again.
func (s *Session) renew(ttl time.Duration) (again bool) {
	ctx, cancel := context.WithTimeoutCause(s.ctx, ttl, errors.New("renewal: no answer within a TTL"))
	defer cancel()
	var r meta.Renewal
	sent, at := time.Since(s.born), s.o.now()
	epoch, want := s.leases.wanted()
	takes := s.renewals.least()
	err := s.control.ask(ctx, &rpcCall{
		method: methodRenew, urgent: true, takes: takes,
		direct: func(ctx context.Context, l *meta.Leader) (err error) {
			sent, at = time.Since(s.born), s.o.now()
			r, err = l.RenewSlowly(ctx, s.id, epoch, want, takes)
			return err
		},
		encode: func() []byte {
			sent, at = time.Since(s.born), s.o.now()
			q := renewRequest{session: s.id, epoch: epoch, want: want, takes: takes}
			return s.o.marshal(q.fields)
		},
		decode: func(body []byte) error {
			return wire.Receive(body, func(c *wire.Codec) { renewalFields(c, &r) })
		},
	})
	if s.noteFenced(err) != nil {
		return false
	}
	if term := s.leases.newest(); s.Silence() >= timeouts.Noticeable || term != 0 && term != r.LeaseTerm {
		s.o.cameBack(s)
	}
	s.policies.Store(r.Policies) // before heard: see Policies
	s.heard.Store(int64(sent))
	if f := s.onOwners.Load(); f != nil {
		(*f)(r.Owners)
	}
	s.renewals.note(time.Since(s.born) - sent)
	s.ttl.Store(int64(max(r.TTL, 100*time.Millisecond)))
	s.leaseTTL.Store(int64(r.LeaseTTL))
	s.epoch.Store(r.Epoch) // never decreases: only a confirmed leader replies
	return s.leases.renewed(&r, at, s.o.now(), s.exclusives.used())
}

// cameBack calls Options.OnComeback. A silence before this process's first renewal was a restart.
func (o *Options) cameBack(s *Session) {
	if o.OnComeback != nil && s.heard.Load() != 0 {
		o.OnComeback(s.id, s.Silence())
	}
}

// reportReleases tells the leader which files were closed.
func (s *Session) reportReleases(ctx context.Context, ttl time.Duration) {
	ctx, cancel := context.WithTimeoutCause(ctx, ttl, errors.New("release: no answer within a TTL"))
	defer cancel()
	_ = inParts(s.opens.takeReleased(), func(part []meta.ReleasedFile) error { // the next call retries
		err := s.control.ask(ctx, &rpcCall{
			method: methodRelease,
			direct: func(_ context.Context, l *meta.Leader) error { return l.ReleaseOpens(s.id, part) },
			encode: func() []byte {
				r := releaseRequest{session: s.id, files: part}
				return s.o.marshal(r.fields)
			},
		})
		if s.noteFenced(err) != nil {
			s.opens.keepReleased(part)
		}
		return err
	})
}

// assert reports all open files to the leader of a new epoch or term (W2). After a failure,
// keepAlive's next round tries again.
func (s *Session) assert(epoch, term uint64) {
	// Wait for the opens in flight. The old leader may have answered them, so they must be in the
	// list. The new leader answers and registers all later ones.
	before := s.opens.before()
	done := make(chan struct{})
	go func() { before.Wait(); close(done) }() // ends with their deadlines
	select {
	case <-done:
	case <-s.ctx.Done():
		<-done
		return
	}
	saying := s.opens.list()
	err := s.reassert(s.ctx, epoch, term, saying, true)
	saying.end(err == nil)
	if err == nil { // after Stale, the next renewal learns the new epoch
		s.asserted.Store(epoch)
		s.assertedTerm.Store(term)
	}
}

// Close ends the session locally. It also ends it at the leader, which releases its locks, if that
// succeeds before ctx ends or Options.Deadline ("meta-call") passes. It may be called more than
// once.
func (s *Session) Close(ctx context.Context) error {
	s.mu.Lock()
	was := s.closed
	s.closed = true
	s.mu.Unlock()
	var err error
	if !was && !s.fenced.Load() {
		ctx, cancel := s.c.withDeadline(ctx)
		defer cancel()
		s.returnAllLeases()
		_, err = s.c.do(ctx, &meta.Call{Op: &meta.CloseSession{Session: s.id}})
	}
	s.end(errors.New("the session is closed"))
	s.work.Wait()
	return err
}

// Reopen starts a new session with the same options, usually after this one was fenced. It does not
// close this one.
func (s *Session) Reopen(ctx context.Context) (*Session, error) { return Open(ctx, s.o) }

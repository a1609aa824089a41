package metaclient

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// leases tracks the validity of the session's shared leases. They are all valid together, for one
// era. An era ends when the leader's epoch or the session's lease term changes, or when the last
// acknowledged renewal was sent more than a TTL ago. Safe for concurrent use.
type leases struct {
	mu     sync.Mutex // guards all below
	forget func([]lease.OpenFile)
	patch  PatchFunc // may be nil
	era    uint64
	epoch  uint64 // only grants from this epoch are valid
	// declared is the epoch that renewals acknowledge to the leader. It means that older leases are
	// out of use, and the exclusive ones are reclaimed. Without an ExclusiveHandler it equals
	// epoch.
	declared uint64
	term     uint64        // 0: no leases
	sent     instant       // when the last acknowledged renewal was sent
	ttl      time.Duration // counted from sent
	news     chan struct{} // closed when the epoch or the term changes

	expiry expiry
}

// instant is a reading of two clocks: Go's, which tests can fake, and one that keeps running during
// suspend (rule 15). Elapsed time is measured by whichever has advanced more.
type instant struct {
	at   time.Time
	boot time.Duration
}

func (o *Options) now() instant {
	now := time.Now()
	if o.Clock == nil {
		return instant{now, systemBoot.at(goClocksAt(now))}
	}
	return instant{now, o.Clock()}
}

// since returns the time from m to now.
func (m instant) since(now instant) time.Duration { return max(now.at.Sub(m.at), now.boot-m.boot) }

func (l *leases) inForce(now instant) bool { return l.term != 0 && l.sent.since(now) < l.ttl }

func (l *leases) changed() {
	if l.news != nil {
		close(l.news)
		l.news = nil
	}
}

// nextEra starts the next era of a session that goes on. l.mu is held.
func (l *leases) nextEra() {
	l.era++
	if l.term != 0 {
		l.expiry.ended++
	}
}

// end ends the current era and starts one without leases.
func (l *leases) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.era++
	l.term = 0
	l.changed()
}

// newest returns the current lease term, or 0.
func (l *leases) newest() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term
}

// holds reports whether a grant belongs to the leases that are valid now.
func (l *leases) holds(g *lease.Grant, now instant) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inForce(now) && l.epoch == g.Epoch && l.term == g.Term
}

// held returns what may be cached under a grant, for a call that began in the given era.
func (l *leases) held(era uint64, g *lease.Grant) meta.Held {
	l.mu.Lock()
	defer l.mu.Unlock()
	if g.Term == 0 || l.era != era || l.epoch != g.Epoch || l.term != g.Term {
		return meta.Held{}
	}
	return meta.Held{Era: era, Except: g.Except, Shared: g.Shared}
}

// validEpoch returns the epoch of the leases that are valid now, or 0.
func (l *leases) validEpoch(now instant) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.inForce(now) {
		return 0
	}
	return l.epoch
}

// wanted returns the epoch to declare in a renewal, and whether the session wants leases.
func (l *leases) wanted() (epoch uint64, want bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.expiry.due() {
		l.expiry.acknowledged = l.declared
	}
	return l.expiry.acknowledged, l.forget != nil
}

// renewed processes the reply to a renewal, and reports whether another should follow at once. If
// claims is set, a new epoch is declared only after the exclusive leases are reclaimed.
func (l *leases) renewed(r *meta.Renewal, sent, now instant, claims bool) (again bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.Epoch < l.epoch {
		return false
	}
	if r.Epoch == l.epoch && !claims {
		l.declared = r.Epoch // a resumed session has not declared it yet
	}
	if r.Epoch > l.epoch {
		l.nextEra()
		l.epoch, l.term = r.Epoch, 0
		if !claims {
			l.declared = r.Epoch
		}
		l.changed()
		return l.forget != nil && !claims
	}
	if r.LeaseTerm != l.term || l.term != 0 && !l.inForce(now) {
		l.nextEra() // the leader has dropped the leases, or may have
		l.term = r.LeaseTerm
		l.changed()
	}
	l.sent, l.ttl = sent, r.LeaseTTL
	return false
}

// Watch enables shared leases. Call it only once. forget is called with recalled inodes, and must
// drop them from the cache. It must be quick and must not wait for calls of this session. The
// recall is acknowledged after forget returns and the leader knows which of the inodes are open
// (OpenLeased).
func (s *Session) Watch(forget func([]lease.OpenFile)) {
	s.leases.mu.Lock()
	s.leases.forget = forget
	s.leases.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watched != nil {
		close(s.watched)
	}
	if !s.closed && s.ctx.Err() == nil {
		s.work.Go(s.pollRecalls)
		s.kick()
	}
}

// A PatchFunc takes the patches of a recall, before forget is called. It returns those of r.Files
// that must be forgotten, and what lease.Ack.InUse lists. It has the limits of forget.
type PatchFunc func(r *lease.Recall) (forget, inUse []lease.OpenFile)

// WatchPatches lets the session keep directories whose names others change. Call it before Watch.
func (s *Session) WatchPatches(patch PatchFunc) {
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	s.leases.patch = patch
}

// Era returns the number of the current period of valid leases; ok is false if none are valid now.
// Anything cached in another era must be dropped.
func (s *Session) Era() (era uint64, ok bool) {
	s.noteUse()
	now := s.o.now()
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	return s.leases.era, s.leases.inForce(now)
}

// EraEnds returns a channel that is closed when the next era begins.
func (s *Session) EraEnds() <-chan struct{} {
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	if s.leases.news == nil {
		s.leases.news = make(chan struct{})
	}
	return s.leases.news
}

// LeaseLeft returns the current era and how much longer its leases are valid, which may be 0. It is
// 0 until the caches of earlier eras are dropped (see WatchExpiry).
func (s *Session) LeaseLeft() (era uint64, left time.Duration) {
	s.noteUse()
	now := s.o.now()
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	if !s.leases.inForce(now) || s.leases.expiry.due() {
		return s.leases.era, 0
	}
	return s.leases.era, s.leases.ttl - s.leases.sent.since(now)
}

// DoLeased is like Do, but requests leases on the inodes that the reply describes. It returns what
// was granted, even with an error.
func (s *Session) DoLeased(ctx context.Context, op meta.Op, w meta.Want) (meta.Reply, meta.Held, error) {
	era, ok := s.Era()
	t := &callOptions{lease: ok, want: w}
	reply, err := s.call(ctx, op, t)
	held := s.leases.held(era, &t.grant)
	held.Open = t.open
	return reply, held, err
}

// read runs a read. If it concerns only inodes, the leases stand in for the leadership check: no
// later leader changes an inode while they are valid (rule 17).
func (l *leases) read(ctx context.Context, c *client, call *meta.Call) (reply meta.Reply, grant lease.Grant, err error) {
	switch call.Op.(type) {
	case *meta.Lookup, *meta.GetAttr, *meta.ReadDir, *meta.ReadLink, *meta.GetXattr, *meta.ListXattr, *meta.Open, *meta.Extents:
		call.Unchecked = call.Lease
	}
	reply, grant, err = c.doLeased(ctx, call)
	if call.Unchecked && grant.Term != 0 && !l.holds(&grant, c.o.now()) {
		call.Unchecked = false
		return c.doLeased(ctx, call)
	}
	return reply, grant, err
}

// callOptions holds a call's options, and its results other than the reply.
type callOptions struct {
	lease bool
	want  meta.Want
	grant lease.Grant
	open  bool // the outcome is unknown; want.Settled is called once it is known
}

func (s *Session) kick() { wait.Wake(s.wake) }

// pollRecalls long-polls the leader for recalls, and carries them out.
func (s *Session) pollRecalls() {
	var term uint64
	var ack lease.Ack
	var inUse []lease.OpenFile // of all deliveries of the recalls after ack
	for s.ctx.Err() == nil {
		s.leases.mu.Lock()
		now, forget, patch := s.leases.term, s.leases.forget, s.leases.patch
		if s.leases.news == nil {
			s.leases.news = make(chan struct{})
		}
		news := s.leases.news
		s.leases.mu.Unlock()
		if now != term {
			term, ack, inUse = now, lease.Ack{Tells: patch != nil}, nil
		}
		if term != 0 {
			r, err := s.recalls(term, ack, news)
			if err == nil && r.Term == term {
				files := r.Files
				if patch != nil && len(r.Files)+len(r.Patches) > 0 {
					var used []lease.OpenFile
					files, used = patch(&r)
					inUse = append(inUse, used...)
					if s.leases.newest() != term { // the changes of these notices may never complete
						files = r.Files
					}
				}
				if len(files) > 0 && forget != nil {
					forget(files)
					err = s.reportOpens(s.ctx, files)
				}
				if len(r.Exclusive) > 0 {
					s.exclusives.recalled(&r)
				}
				if err == nil {
					ack.Seq, ack.InUse, inUse = r.Seq, inUse[max(0, len(inUse)-maxOpens):], nil
					continue
				}
			}
			s.kick() // renew, to learn the new term or epoch
		}
		select {
		case <-news:
		case <-s.ctx.Done():
		case <-time.After(recallPause):
		}
	}
}

// recallPause is the delay before the next poll after a failure.
const recallPause = 50 * time.Millisecond

// idleHold is how long the poll of an idle session waits at the leader.
const idleHold = maxHold - time.Second

// recalls polls once. news is closed when the term or the epoch changes.
func (s *Session) recalls(term uint64, ack lease.Ack, news <-chan struct{}) (r lease.Recall, err error) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	hold := min(s.o.Attempt/2, maxHold)
	if s.idle() { // no pings: renewals detect a silent leader and find the next
		ctx, hold = rpc.WithoutPings(ctx), worker.Align(idleHold)
		go func() {
			select {
			case <-news:
				cancel()
			case <-ctx.Done():
			}
		}()
	}
	err = s.control.attemptWithin(ctx, hold+s.o.Attempt/2, &rpcCall{
		method: methodRecalls, patient: true,
		direct: func(ctx context.Context, l *meta.Leader) (err error) {
			r, err = l.AnswerRecalls(ctx, s.id, term, ack, hold)
			return err
		},
		encode: func() []byte {
			q := recallsRequest{session: s.id, term: term, ack: ack, hold: hold}
			return s.o.marshal(q.fields)
		},
		decode: func(body []byte) error {
			return wire.Receive(body, func(c *wire.Codec) { recallFields(c, &r) })
		},
	})
	return r, s.noteFenced(err)
}

// returnAllLeases tells the leader that the session caches nothing, so that nobody has to wait for
// its leases to expire. If the message is lost, they expire as usual.
func (s *Session) returnAllLeases() {
	s.leases.mu.Lock()
	wanted := s.leases.forget != nil
	s.leases.forget = nil
	s.leases.mu.Unlock()
	s.exclusives.mu.Lock()
	s.exclusives.handler = nil
	s.exclusives.mu.Unlock()
	s.leases.end()
	if wanted {
		s.renew(firstPause * 50)
	}
}

package meta

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// sessionTable holds the live sessions and the time of each one's last message, by this machine's
// monotonic clock (rules 17, 18). It lives in the leader's memory for one epoch, and every session
// starts with a full TTL. Safe for concurrent use.
type sessionTable struct {
	born time.Time
	ttl  time.Duration // Options.SessionTTL
	mu   sync.RWMutex  // guards all and left
	all  map[honeyant.SessionID]*session
	left map[honeyant.NodeID]time.Duration // the last message of its ended sessions, since born
}

// session is one live session.
type session struct {
	id    honeyant.SessionID
	node  honeyant.NodeID
	name  string
	heard atomic.Int64 // last message, in ns since the table's born
	fresh atomic.Bool  // opened in this epoch, and not heard from since
	gap   atomic.Pointer[gap]

	changes atomic.Uint32       // sent since TakeWriters
	restart atomic.Pointer[gap] // the last gap in which its daemon restarted
	absent  atomic.Bool         // it has no leases that a new leader should wait for

	// Used only by the evaluation goroutine:
	closing  bool // its close is evaluated, but perhaps not applied yet
	loaded   bool // slots and lowWater have been read from the state
	slots    [MaxSlots]*slot
	lowWater uint64
}

// gap is a session's last silence of more than half the TTL that has ended, as times since born.
type gap struct{ from, to time.Duration }

// slot is the last change evaluated in a session's slot.
type slot struct {
	record   slotRecord
	proposal *proposal      // carries it; nil if applied before this epoch
	barrier  *lease.Barrier // delays its replies; nil in the same case
}

// loadSessions reads the live sessions and those that are dead but not cleaned up.
func loadSessions(r kv.Reader, ttl time.Duration) (table *sessionTable, dead []honeyant.SessionID, err error) {
	table = &sessionTable{born: time.Now(), ttl: ttl, all: map[honeyant.SessionID]*session{}, left: map[honeyant.NodeID]time.Duration{}}
	tx := newTx(r, Env{})
	eachSession(tx, func(id honeyant.SessionID, rec *sessionRecord) {
		if rec.Dead {
			dead = append(dead, id)
		} else {
			table.add(id, rec.Node, rec.Name, false)
		}
	})
	return table, dead, tx.err
}

func (t *sessionTable) add(id honeyant.SessionID, node honeyant.NodeID, name string, fresh bool) {
	s := &session{id: id, node: node, name: name}
	s.fresh.Store(fresh)
	s.heard.Store(int64(time.Since(t.born)))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all[id] = s
}

func (t *sessionTable) get(id honeyant.SessionID) *session {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.all[id]
}

// nodeOf returns a session's node, or 0 if the session has ended.
func (t *sessionTable) nodeOf(id honeyant.SessionID) honeyant.NodeID {
	if s := t.get(id); s != nil {
		return s.node
	}
	return 0
}

// NodeOf returns the node of a live or expired session, or 0.
func (l *Leader) NodeOf(id honeyant.SessionID) (honeyant.NodeID, error) {
	t, err := l.leadership()
	if err != nil {
		return 0, err
	}
	if s := t.sessions.get(id); s != nil {
		return s.node, nil
	}
	var stored sessionRecord
	tx := newTx(l.state.View(), Env{})
	tx.load(record.SessionKey(id), stored.fields)
	return stored.Node, tx.err
}

func (t *sessionTable) remove(id honeyant.SessionID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.all[id]; s != nil {
		t.left[s.node] = max(t.left[s.node], time.Duration(s.heard.Load()))
	}
	delete(t.all, id)
}

// sinceLeft returns the time since the last message of a node's ended sessions, or since born.
func (t *sessionTable) sinceLeft(node honeyant.NodeID) time.Duration {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return time.Since(t.born) - t.left[node]
}

// list returns the sessions in a new slice, in no particular order.
func (t *sessionTable) list() []*session {
	t.mu.RLock()
	defer t.mu.RUnlock()
	list := make([]*session, 0, len(t.all))
	for _, s := range t.all {
		list = append(list, s)
	}
	return list
}

// hear records a message from a session and returns the session, or nil if it is not live.
func (t *sessionTable) hear(id honeyant.SessionID) *session {
	s := t.get(id)
	if s != nil {
		now := time.Since(t.born)
		if last := time.Duration(s.heard.Load()); now-last > t.ttl/2 {
			s.gap.Store(&gap{from: last, to: now}) // first: unreached must not see the return alone
		}
		s.heard.Store(int64(now))
		if s.fresh.Load() {
			s.fresh.Store(false)
		}
	}
	return s
}

// unknownAfter is how long a new session may stay silent. A client renews its session at once. So
// silence means that the client missed the reply to OpenSession, and has opened another session.
const unknownAfter = 30 * time.Second

// dead reports whether a session has been silent for long enough to be closed.
func (t *sessionTable) dead(s *session, after time.Duration) bool {
	if s.fresh.Load() {
		after = min(after, unknownAfter)
	}
	return t.silence(s) > after
}

// silence returns the time since the session's last message.
func (t *sessionTable) silence(s *session) time.Duration {
	return time.Since(t.born) - time.Duration(s.heard.Load())
}

// handOverTime is how long an unreachable leader may take to hand over (promise 4).
const handOverTime = 15 * time.Second

// unreached reports whether a session's silence may be this leader's fault. That is so if another
// machine fell silent at about the same time, and at most one machine, such as the leader itself,
// has been heard since. Machines reconnect one by one, so one that has returned counts as silent
// for another TTL. The excuse lasts for handOverTime.
func (t *sessionTable) unreached(s *session) bool {
	now, last := time.Since(t.born), time.Duration(s.heard.Load())
	together, heard := false, map[honeyant.NodeID]bool{}
	for _, other := range t.list() {
		at := time.Duration(other.heard.Load())
		if g := other.gap.Load(); g != nil && now-g.to < t.ttl && g.to > last {
			at = g.from
		}
		switch since := at - last; {
		case since > t.ttl/2:
			heard[other.node] = true
		case since > -t.ttl/2 && other.node != s.node:
			together = true
		}
	}
	return together && len(heard) <= 1 && now-last < handOverTime
}

// resetTimeouts treats every session as if it had just sent a message.
func (t *sessionTable) resetTimeouts() {
	for _, s := range t.list() {
		s.heard.Store(int64(time.Since(t.born)))
	}
}

// loadSlots reads the session's slots from the state, unless they are already loaded.
func (s *session) loadSlots(r kv.Reader) error {
	if s.loaded {
		return nil
	}
	tx := newTx(r, Env{})
	eachSlot(tx, s.id, func(n uint32, rec *slotRecord) {
		if n < MaxSlots {
			s.slots[n] = &slot{record: *rec}
			s.lowWater = max(s.lowWater, rec.LowWater)
		}
	})
	s.loaded = tx.err == nil
	return tx.err
}

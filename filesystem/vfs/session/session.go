// Package session connects a volume to the metadata leader. It holds the current session with the
// counters of its chunks, and lets callers wait for the next session when one ends. It also tracks
// the data that is not durable yet, and the losses to report.
package session

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// Meta is a session with the metadata leader.
type Meta interface {
	meta.Doer
	// ID returns the session's number, which is never reused.
	ID() honeyant.SessionID
	// Incarnation returns the cluster's incarnation when the session was opened.
	Incarnation() uint32
}

// SharedLeases is a Meta that holds shared leases, under which a volume caches names and
// attributes.
type SharedLeases interface {
	Meta
	// Watch starts requesting shared leases. forget receives the inodes that must no longer be
	// cached. Call Watch only once.
	Watch(forget func([]lease.OpenFile))
	// Era identifies the current unbroken period of valid shared leases. ok is false if they are
	// not valid now.
	Era() (era uint64, ok bool)
	// DoLeased is Do that asks for leases and reports which were granted.
	DoLeased(ctx context.Context, op meta.Op, w meta.Want) (meta.Reply, meta.Held, error)
}

// ExclusiveLeases adds exclusive leases, under which a volume makes changes locally.
type ExclusiveLeases interface {
	SharedLeases
	// WatchExclusive sets the handler for exclusive leases. Call it once, before Watch.
	WatchExclusive(h meta.ExclusiveHandler)
	// ExclusiveEra identifies the current period in which no exclusive lease was lost. ok is false
	// if none may be used now.
	ExclusiveEra() (n uint64, ok bool)
	// Return gives exclusive leases back.
	Return(ctx context.Context, files []lease.OpenFile) error
}

// Leased is all that a volume needs to work under leases. See metaclient.Session.
type Leased interface {
	ExclusiveLeases
	// LeaseLeft returns how long the leases remain in force.
	LeaseLeft() (era uint64, left time.Duration)
	// OpenLeased counts an open under a lease, without telling the leader. CloseLeased counts its
	// close.
	OpenLeased(f lease.OpenFile)
	CloseLeased(f lease.OpenFile)
}

// Session is a Meta with the counters of the chunks created under it. It is safe for concurrent
// use.
type Session struct {
	Meta      Meta
	Leases    Leased // Meta if leases are used, otherwise nil
	Exclusive bool   // exclusive leases are used too
	// Unsettled counts the flushes with an unknown outcome. They may still change inodes, so no
	// lease is requested meanwhile.
	Unsettled atomic.Int64
	Chunks    Unsettled

	over atomic.Bool
}

// resumed is a Meta that earlier processes may have used. Chunk counters up to FirstChunk are
// theirs.
type resumed interface{ FirstChunk() uint64 }

// New makes a Session that asks for no leases.
func New(m Meta) *Session {
	s := &Session{Meta: m}
	if r, ok := m.(resumed); ok {
		s.Chunks.Above(r.FirstChunk())
	}
	return s
}

// Resumed reports whether the session was taken over from an earlier process.
func (s *Session) Resumed() bool {
	r, ok := s.Meta.(resumed)
	return ok && r.FirstChunk() > 0
}

// Over reports whether the session is known to have ended.
func (s *Session) Over() bool { return s.over.Load() }

// Expired reports whether the session has ended so that the next one can store its changes.
func (s *Session) Expired() bool {
	m, ok := s.Meta.(interface{ Expired() bool })
	return ok && m.Expired()
}

// End marks the session as ended. It returns false if it was already marked.
func (s *Session) End() bool { return !s.over.Swap(true) }

// NewChunk returns a new chunk ID. Settle it once the chunk is committed or certainly abandoned.
func (s *Session) NewChunk() honeyant.ChunkID {
	return honeyant.NewChunkID(s.Meta.Incarnation(), s.Meta.ID(), s.Chunks.Next())
}

// Settle records that a commit of the chunk has ended. It ignores chunks of earlier sessions.
func (s *Session) Settle(id honeyant.ChunkID) {
	if id.Session() == s.Meta.ID() {
		s.Chunks.Settle(id.Counter())
	}
}

// Link holds the current session, and lets callers wait for the next. It is safe for concurrent
// use.
type Link struct {
	mu      sync.Mutex
	now     *Session
	renewed chan struct{} // closed when now is replaced
}

// NewLink returns a Link whose current session is s.
func NewLink(s *Session) *Link { return &Link{now: s, renewed: make(chan struct{})} }

// Current returns the present session, which may be over.
func (l *Link) Current() *Session {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now
}

// IsCurrent reports whether s is the present session and not known to be over.
func (l *Link) IsCurrent(s *Session) bool { return l.Current() == s && !s.Over() }

// Live waits for a session that is not known to be over.
func (l *Link) Live(ctx context.Context) (*Session, error) {
	for {
		l.mu.Lock()
		s, renewed := l.now, l.renewed
		l.mu.Unlock()
		if !s.Over() {
			return s, nil
		}
		select {
		case <-renewed:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Replace ends the current session and switches to s.
func (l *Link) Replace(s *Session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now.End()
	l.now = s
	close(l.renewed)
	l.renewed = make(chan struct{})
}

// Package session is a volume's way to the metadata leader: the present session with the chunks
// that are made under it, and the wait for the next one when it is over.
package session

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/remote"
	"github.com/honeyant/honeyant/volume/unsettled"
)

// Meta is a session with the metadata leader.
type Meta interface {
	meta.Doer
	// ID is the session's number, unique forever.
	ID() honeyant.SessionID
	// Incarnation is the cluster's, as of the session's opening.
	Incarnation() uint32
}

// SharedLeases is a Meta that holds shared leases, under which a volume caches names and
// attributes.
type SharedLeases interface {
	Meta
	// Watch asks for shared leases from now on; forget is told what may not be cached any more.
	// Once only.
	Watch(forget func([]meta.OpenFile))
	// Era numbers the time in which shared leases are in force; ok false if none are now.
	Era() (era uint64, ok bool)
	// DoLeased is Do that asks for leases and reports which were granted.
	DoLeased(ctx context.Context, op meta.Op, w meta.Want) (meta.Reply, meta.Held, error)
}

// ExclusiveLeases adds exclusive leases, under which a volume makes changes locally.
type ExclusiveLeases interface {
	SharedLeases
	// WatchExclusive sets the handler of exclusive leases; before Watch, once only.
	WatchExclusive(h remote.ExclusiveHandler)
	// ExclusiveEra numbers the time in which no exclusive lease was lost; ok false if none may be
	// used now.
	ExclusiveEra() (n uint64, ok bool)
	// Return gives exclusive leases back.
	Return(ctx context.Context, files []meta.OpenFile) error
}

// Leased is all that a volume needs to work under leases. See remote.Session.
type Leased interface {
	ExclusiveLeases
	// LeaseLeft returns how long the leases remain in force.
	LeaseLeft() (era uint64, left time.Duration)
	// OpenLeased counts an open of a file under a lease, of which the leader need not know yet, and
	// CloseLeased the end of one.
	OpenLeased(f meta.OpenFile)
	CloseLeased(f meta.OpenFile)
}

// Session is a Meta with the chunks made under it. Safe for concurrent use.
type Session struct {
	Meta      Meta
	Leases    Leased // Meta, if leases are asked for; else nil
	Exclusive bool   // exclusive ones, too
	// Unsettled counts flushes whose outcome is open, which may still change what a lease would be
	// taken on.
	Unsettled atomic.Int64
	Chunks    unsettled.Counters

	over atomic.Bool
}

// resumed is a Meta that earlier processes had, too: the chunks up to a number are theirs.
type resumed interface{ FirstChunk() uint64 }

// New makes a Session that asks for no leases.
func New(m Meta) *Session {
	s := &Session{Meta: m}
	if r, ok := m.(resumed); ok {
		s.Chunks.Above(r.FirstChunk())
	}
	return s
}

// Resumed reports whether an earlier process had the session, too.
func (s *Session) Resumed() bool {
	r, ok := s.Meta.(resumed)
	return ok && r.FirstChunk() > 0
}

// Over reports whether the session is known to have ended.
func (s *Session) Over() bool { return s.over.Load() }

// End notes that the session has ended; false: that was known.
func (s *Session) End() bool { return !s.over.Swap(true) }

// NewChunk hands out a chunk ID; settle it when its chunk is committed or given up for certain.
func (s *Session) NewChunk() honeyant.ChunkID {
	return honeyant.NewChunkID(s.Meta.Incarnation(), s.Meta.ID(), s.Chunks.Next())
}

// Settle says that no commit of the chunk is in progress any more.
func (s *Session) Settle(id honeyant.ChunkID) { s.Chunks.Settle(id.Counter()) }

// Link is the present session, or the wait for the next one. Safe for concurrent use.
type Link struct {
	mu      sync.Mutex
	now     *Session
	renewed chan struct{} // closed when now is replaced
}

// NewLink begins with a session.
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

// Replace ends the present session and goes on with s.
func (l *Link) Replace(s *Session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now.End()
	l.now = s
	close(l.renewed)
	l.renewed = make(chan struct{})
}

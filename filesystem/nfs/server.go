package nfs

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// Options of a Server.
type Options struct {
	Volume   *vfs.Volume
	Settings meta.Doer // keeps what all servers of the colony share
	Cluster  string
	Node     honeyant.NodeID
	Memory   int64 // for buffers and tables; at least 8 MiB
	// Inherited are the locks that the volume took over from an earlier process. Those of NFS
	// clients are released if they are not reclaimed in the grace period.
	Inherited map[honeyant.Ino]filelock.List
	Log       *slog.Logger // default: discards
}

const (
	// leaseTime is how often a client must be heard from, and the longest grace period.
	leaseTime = time.Minute
	// cleanupDeadline bounds each step of releasing what a client held.
	cleanupDeadline = 10 * time.Second
	acceptPause     = 100 * time.Millisecond

	minMemory = 8 << 20
	// Bytes of Options.Memory for each entry of a table.
	memoryPerClient = 64 << 10
	memoryPerConn   = 32 << 10
	memoryPerCall   = 64 << 10
	memoryPerLock   = 512
	memoryPerState  = 1 << 10
)

// Server serves the exports of one node. Safe for concurrent use.
type Server struct {
	o       Options
	v       *vfs.Volume
	key     [2]uint64 // signs file handles
	exports atomic.Pointer[[]*Export]
	changed atomic.Int64  // when the exports were set, in nanoseconds
	epoch   atomic.Uint64 // part of the write verifier

	exportsVersion atomic.Uint64 // random; changes after exports

	work              chan job
	workers           syncx.Turn
	requests, replies *semaphore.Weighted // apart, since a call needs the first to get the second

	ctx     context.Context
	stop    context.CancelFunc
	unwatch func()
	jobs    sync.WaitGroup

	sharing   [64]sync.Mutex // by inode number: held while share locks change
	delegated atomic.Int64   // len(delegations), to look without mu

	mu          sync.Mutex
	conns       map[*conn]struct{}
	clients     map[uint64]*client
	sessions    map[sessionID]*session
	kept        map[netip.Addr]*keptReplies
	files       map[honeyant.Ino][]*state
	states      int
	ranges      int // locked
	delegations map[*state]struct{}
	watching    bool                 // watchLeases runs
	contended   [256]time.Time       // by inode number: when a delegation was last recalled
	waiters     map[waiter]time.Time // when each last asked
	grace       grace
	warned      map[string]time.Time
}

// New returns a server without exports or listeners. End it with Close or Leave.
func New(ctx context.Context, o Options) (*Server, error) {
	o.Memory = max(o.Memory, minMemory)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s := &Server{
		o: o, v: o.Volume, work: make(chan job), workers: syncx.New(int(o.Memory / memoryPerCall)),
		requests: semaphore.NewWeighted(o.bufferMemory()), replies: semaphore.NewWeighted(o.bufferMemory()),
		conns: map[*conn]struct{}{}, clients: map[uint64]*client{}, sessions: map[sessionID]*session{},
		files: map[honeyant.Ino][]*state{}, delegations: map[*state]struct{}{}, waiters: map[waiter]time.Time{},
		warned: map[string]time.Time{}, kept: map[netip.Addr]*keptReplies{},
	}
	s.epoch.Store(random())
	s.exports.Store(new([]*Export))
	if err := s.loadKey(ctx); err != nil {
		return nil, err
	}
	if err := s.beginGrace(ctx); err != nil {
		return nil, err
	}
	s.ctx, s.stop = context.WithCancel(context.WithValue(context.Background(), metacache.RequestKey{}, handover.Repeated)) // N8
	_, s.unwatch = s.v.Keep(s.invalidated)
	s.jobs.Go(s.runGrace)
	s.jobs.Go(s.expireClients)
	return s, nil
}

func random() uint64 {
	var b [8]byte
	rand.Read(b[:])
	return binary.BigEndian.Uint64(b[:])
}

// Serve offers the exports whose Listen is name on l. It returns when the caller closes l.
func (s *Server) Serve(l net.Listener, name string) {
	for {
		nc, err := l.Accept()
		if err == nil {
			s.accept(nc, name)
		} else if errors.Is(err, net.ErrClosed) || wait.For(s.ctx, acceptPause) != nil {
			return
		}
	}
}

// SetExports replaces the exports. Clients lose at once what no export offers them any more.
func (s *Server) SetExports(list []*Export) {
	s.exports.Store(&list)
	s.exportsVersion.Store(random())
	s.changed.Store(time.Now().UnixNano())
	var gone []*state
	s.mu.Lock()
	for c := range s.conns {
		if !slices.ContainsFunc(list, c.listed) {
			c.close()
		}
	}
	for _, cl := range s.clients {
		for _, st := range cl.states {
			if !slices.ContainsFunc(list, func(e *Export) bool { return e.Root == st.root }) {
				gone = append(gone, s.detach(st)...)
			}
		}
	}
	s.mu.Unlock()
	s.release(gone)
}

// Clients returns the addresses of the clients that are connected and may use an export.
func (s *Server) Clients(e *Export) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := []string{}
	for _, cl := range s.clients {
		if (cl.sessions > 0 || cl.connected()) && cl.conn.listed(e) {
			list = append(list, cl.conn.peer.Addr().String())
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Close ends the server for good and releases the locks of its clients.
func (s *Server) Close() {
	for _, cl := range s.halt() {
		s.dropClient(cl)
	}
	s.endGrace()
}

// Leave ends the server so that clients can reclaim their state from the next one. Open files and
// locks stay with the volume, which the caller ends next.
func (s *Server) Leave() { s.halt() }

func (s *Server) halt() []*client {
	s.unwatch()
	s.mu.Lock()
	for c := range s.conns { // first, so that no client hears of calls that are cut short
		c.close()
	}
	s.stop()
	s.mu.Unlock()
	s.jobs.Wait()
	return s.clientsWhere(func(*client) bool { return true })
}

// start runs f in the background unless the server has ended. s.mu is held.
func (s *Server) start(f func()) {
	if s.ctx.Err() == nil {
		s.jobs.Go(f)
	}
}

// full reports whether a table of n entries has reached its limit, and logs that. s.mu is held.
func (s *Server) full(what string, n int, memoryEach int64) bool {
	if int64(n) < s.o.Memory/memoryEach {
		return false
	}
	s.warn("NFS: too many "+what+"; raise memory in honeyant.toml", "limit", n)
	return true
}

// warn logs each message at most once a minute, since clients retry. s.mu is held.
func (s *Server) warn(message string, args ...any) {
	if time.Since(s.warned[message]) >= time.Minute {
		s.warned[message] = time.Now()
		s.o.Log.Warn(message, args...)
	}
}

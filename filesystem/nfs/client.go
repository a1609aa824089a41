package nfs

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

// expiry is how long a silent client keeps its state.
const expiry = leaseTime * 3 / 2

// client is one boot of a client machine. Server.mu guards it.
type client struct {
	id        uint64
	name      uint64 // hash of what it calls itself: the same on all nodes and after restarts
	boot      [8]byte
	conn      *conn // over which it was last heard
	heard     time.Time
	born      time.Time
	calls     int // in flight
	confirmed bool
	dropped   bool

	v40          bool   // it speaks NFS 4.0, and has no sessions
	confirmation uint64 // of its last SETCLIENTID

	sessions    int
	createSeq   uint32 // of the last CREATE_SESSION
	createReply *nfsv4.CreateSession4resok

	states  map[stateKey]*state
	lastID  uint32
	revoked int // delegations that it has not freed yet

	reclaimed   bool               // it has sent RECLAIM_COMPLETE
	recorded    heldKinds          // what its recovery record says
	lockSession honeyant.SessionID // of the volume when it took its locks
	moved       atomic.Bool        // it is dropped here, and another node serves it
}

// clientName returns the number for what a client calls itself. A Mac's name is a counter, its
// Ethernet address, the server's struct sockaddr and the paths. The counter goes up when the server
// restarts, just before the Mac reclaims its locks, so it is left out.
func (s *Server) clientName(domain byte, id []byte) uint64 {
	if len(id) > 12 && (string(id[10:12]) == "\x10\x02" || string(id[10:12]) == "\x1c\x1e") {
		id = id[4:]
	}
	return s.hash(domain, id)
}

func (c *compound) exchangeID() error {
	var args nfsv4.ExchangeId4args
	c.in.value(&args)
	if _, none := args.EiaStateProtect.(*nfsv4.StateProtect4A_SP4_NONE); !none || args.EiaFlags&nfsv4.EXCHGID4_FLAG_CONFIRMED_R != 0 {
		return errInval // state protection needs Kerberos
	}
	s := c.s
	name, boot := s.clientName('c', args.EiaClientowner.CoOwnerid), args.EiaClientowner.CoVerifier
	update := args.EiaFlags&nfsv4.EXCHGID4_FLAG_UPD_CONFIRMED_REC_A != 0
	s.mu.Lock()
	defer s.mu.Unlock()
	var cl *client
	for _, other := range s.clients {
		if other.name == name && other.confirmed {
			cl = other
		} else if other.name == name {
			delete(s.clients, other.id)
		}
	}
	flags := uint32(nfsv4.EXCHGID4_FLAG_USE_NON_PNFS)
	switch {
	case cl != nil && cl.boot == boot:
		flags |= nfsv4.EXCHGID4_FLAG_CONFIRMED_R
	case update && cl == nil:
		return errNoEnt
	case update:
		return errNotSame
	default:
		var err error
		if cl, err = c.addClient(name, boot, cl); err != nil {
			return err
		}
	}
	// One scope lets clients reclaim at any node. Different owners keep them from trunking.
	return c.out.value(&nfsv4.ExchangeId4resok{
		EirClientid: cl.id, EirSequenceid: cl.createSeq + 1, EirFlags: flags, EirStateProtect: &nfsv4.StateProtect4R_SP4_NONE{},
		EirServerOwner: nfsv4.ServerOwner4{SoMajorId: []byte(s.o.Cluster + " " + s.o.Node.String() + " " + c.conn.listener)},
		EirServerScope: []byte(s.o.Cluster),
	})
}

// addClient makes a client that is not confirmed yet. An earlier one with its name may be nil. s.mu
// is held.
func (c *compound) addClient(name uint64, boot [8]byte, earlier *client) (*client, error) {
	s := c.s
	if earlier != nil && len(earlier.states) > 0 && earlier.conn.peer.Addr() != c.conn.peer.Addr() {
		s.warn("NFS: two clients have the same host name; give each its own", "first", earlier.conn.peer.Addr(), "refused", c.conn.peer.Addr())
		return nil, errClIDInUse
	}
	if int64(len(s.clients)) >= s.o.Memory/memoryPerClient {
		for id, cl := range s.clients { // 4.0 has no goodbye, and each run of a program is a client
			if cl.v40 && !cl.connected() && len(cl.states) == 0 && cl.recorded == 0 && cl.calls == 0 {
				cl.dropped = true
				delete(s.clients, id)
			}
		}
	}
	if s.full("clients", len(s.clients), memoryPerClient) {
		return nil, errNoSpc
	}
	cl := &client{id: random(), name: name, boot: boot, conn: c.conn, heard: time.Now(), born: time.Now(), states: map[stateKey]*state{}}
	s.clients[cl.id] = cl
	return cl, nil
}

// dropEarlierBoots ends what a machine held before it restarted as the client that find returns,
// and reports whether it could. find is called with s.mu held.
func (s *Server) dropEarlierBoots(find func() *client) bool {
	for _, old := range s.clientsWhere(func(old *client) bool {
		cl := find()
		return cl != nil && !cl.confirmed && old != cl && old.name == cl.name && !old.lingers()
	}) {
		if !s.dropClient(old) {
			return false
		}
	}
	return true
}

func (c *compound) destroyClientID() error {
	id := c.in.uint64()
	c.s.mu.Lock()
	cl := c.s.clients[id]
	busy := cl != nil && cl.sessions > 0
	c.s.mu.Unlock()
	switch {
	case cl == nil:
		return errStaleClientID
	case busy:
		return errClientIDBusy
	}
	c.s.dropClient(cl)
	return nil
}

func (s *Server) clientsWhere(match func(*client) bool) (list []*client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, cl := range s.clients {
		if match(cl) {
			list = append(list, cl)
		}
	}
	return list
}

// dropClient ends a client with all that it holds, and reports whether it could. The record goes
// first: a client must not reclaim a lock that another may have had in between.
func (s *Server) dropClient(cl *client) bool {
	s.mu.Lock()
	recorded := cl.recorded != 0 && !cl.dropped
	s.mu.Unlock()
	if recorded {
		ctx, cancel := context.WithTimeout(context.Background(), cleanupDeadline)
		defer cancel()
		moved, err := s.forget(ctx, cl.name)
		if err != nil && s.ctx.Err() == nil {
			return false
		}
		cl.moved.Store(moved)
	}
	var gone []*state
	s.mu.Lock()
	cl.dropped = true
	delete(s.clients, cl.id)
	maps.DeleteFunc(s.sessions, func(_ sessionID, se *session) bool { return se.client == cl })
	for _, st := range cl.states {
		gone = append(gone, s.detach(st)...)
	}
	s.mu.Unlock()
	s.release(gone)
	return true
}

func (s *Server) expireClients() {
	silent := func(cl *client) bool { return cl.calls == 0 && time.Since(cl.heard) > expiry && !cl.lingers() }
	for wait.For(s.ctx, leaseTime/12) == nil {
		s.expireReplies()
		for _, cl := range s.clientsWhere(silent) {
			if s.ctx.Err() != nil || !s.dropClient(cl) {
				break
			}
		}
	}
}

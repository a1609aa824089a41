package nfs

import (
	"bytes"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	keptOverhead = 192     // bytes of a keptReply besides the reply
	keyedBytes   = 1 << 10 // of a call's operations, to recognize it
)

// keptReply makes a change over NFS 4.0 happen once. A client that loses its connection sends its
// unanswered calls again, with the same numbers and bytes. Server.mu guards it.
type keptReply struct {
	key    uint64
	client uint64 // 0: not known
	done   chan struct{}
	reply  []byte // nil: the call runs, or its reply is too large to keep
	ended  bool
	in     *keptReplies
}

// keptReplies are the latest of one address, oldest first. Other machines cannot push them out.
type keptReplies struct {
	list  []*keptReply
	bytes int
	used  time.Time
}

// once registers the call before its first change. If it is a retry, it sets c.replay instead.
func (c *compound) once() error {
	if c.kept != nil {
		return nil
	}
	xid := binary.BigEndian.Uint32(c.request.data)
	k := &keptReply{key: c.s.hash('r', c.body[:min(len(c.body), keyedBytes)]) ^ uint64(xid)<<32 ^ uint64(c.caller.uid), done: make(chan struct{})}
	if cl := c.conn.client.Load(); cl != nil {
		k.client = cl.id
	}
	first, err := c.s.register(c.conn, k)
	if err != nil {
		return err
	}
	if c.kept = k; first == k {
		return nil
	}
	c.request.letNextWrite() // which the first may wait for
	<-first.done             // within the deadlines of the volume's calls
	c.replay = first.reply
	return nil
}

// register adds a call, or returns the one that it repeats.
func (s *Server) register(from *conn, k *keptReply) (*keptReply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := s.kept[from.peer.Addr()]
	if kept == nil {
		if s.full("clients", len(s.kept), memoryPerClient) {
			return nil, errNoSpc
		}
		kept = &keptReplies{}
		s.kept[from.peer.Addr()] = kept
	}
	kept.used = time.Now()
	for _, first := range kept.list {
		if first.key == k.key && (first.client == k.client || first.client == 0 || k.client == 0) {
			return first, nil
		}
	}
	k.in, kept.list = kept, append(kept.list, k)
	return k, nil
}

// keepReply ends a call that once has registered.
func (c *compound) keepReply(result []byte) {
	k := c.kept
	if k == nil || k.in == nil {
		return
	}
	if len(result) <= maxCached {
		k.reply = bytes.Clone(result)
	}
	close(k.done)
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	kept := k.in
	k.ended = true
	for kept.bytes += keptOverhead + len(k.reply); kept.bytes > memoryPerClient; {
		i := slices.IndexFunc(kept.list, func(old *keptReply) bool { return old.ended })
		kept.bytes -= keptOverhead + len(kept.list[i].reply)
		kept.list = slices.Delete(kept.list, i, i+1)
	}
}

func (s *Server) expireReplies() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.kept, func(_ netip.Addr, kept *keptReplies) bool { return time.Since(kept.used) > expiry })
}

package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ListSessions lists the sessions. An expired one is not Dead: its chunks may still be committed.
type ListSessions struct {
}

// Code implements Op.
func (*ListSessions) Code() Code { return CodeListSessions }

func (*ListSessions) newReply() *SessionsReply { return new(SessionsReply) }

// Fields implements Op.
func (o *ListSessions) Fields(c *wire.Codec) {
}

func (o *ListSessions) eval(tx *Tx) (Reply, error) {
	r := &SessionsReply{Next: honeyant.SessionID(tx.count(record.CounterSession) + 1)}
	eachSession(tx, func(id honeyant.SessionID, rec *sessionRecord) {
		r.Sessions = append(r.Sessions, SessionInfo{ID: id, Node: rec.Node, Name: rec.Name, Dead: rec.Dead && !rec.Expired})
	})
	for i := range r.Sessions {
		s := &r.Sessions[i]
		eachSlot(tx, s.ID, func(_ uint32, rec *slotRecord) { s.LowWater = max(s.LowWater, rec.LowWater) })
	}
	return r, nil
}

// SessionInfo describes a session.
type SessionInfo struct {
	ID       honeyant.SessionID
	Node     honeyant.NodeID
	Name     string
	Dead     bool
	LowWater uint64 // it will commit no chunk with a lower counter (rule 10)
}

// Fields encodes or decodes.
func (s *SessionInfo) Fields(c *wire.Codec) {
	wire.Uint(c, &s.ID)
	wire.Uint(c, &s.Node)
	c.String(&s.Name, 300)
	c.Bool(&s.Dead)
	wire.Uint(c, &s.LowWater)
}

// SessionsReply lists sessions. A session with an ID below Next that is missing or Dead has ended
// for good, and its late commits are refused (rule 10).
type SessionsReply struct {
	Sessions []SessionInfo
	Next     honeyant.SessionID // the number that the next session will have
}

// Fields implements Reply.
func (r *SessionsReply) Fields(c *wire.Codec) {
	wire.Slice(c, &r.Sessions, 1<<20, func(c *wire.Codec, s *SessionInfo) { s.Fields(c) })
	wire.Uint(c, &r.Next)
}

package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// OpenSession creates a session and returns its ID. IDs are never reused.
type OpenSession struct {
	Node honeyant.NodeID
	Name string // shown to people, such as "mount /srv/data"
}

// Code implements Op.
func (*OpenSession) Code() Code { return CodeOpenSession }

func (*OpenSession) newReply() *SessionReply { return new(SessionReply) }

// Fields implements Op.
func (o *OpenSession) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Node)
	c.String(&o.Name, 300)
}

func (o *OpenSession) eval(tx *Tx) (Reply, error) {
	if o.Node != 0 {
		const op = "meta.OpenSession"
		n, ok := tx.node(o.Node)
		if !ok || n.Node.State == honeyant.NodeRemoved {
			return nil, honeyant.E(op, honeyant.NotPermitted, o.Node.String(), errors.New("not a member"))
		}
		if err := mayOpenSession(op, tx, n.Node); err != nil {
			return nil, err
		}
	}
	id := honeyant.SessionID(tx.next(record.CounterSession))
	rec := sessionRecord{Node: o.Node, Name: o.Name}
	tx.store(record.SessionKey(id), rec.fields)
	return &SessionReply{Session: id, Incarnation: tx.Incarnation, Epoch: tx.Epoch}, nil
}

// SessionReply identifies a new session.
type SessionReply struct {
	Session     honeyant.SessionID
	Incarnation uint32
	Epoch       uint64
}

// Fields implements Reply.
func (r *SessionReply) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Session)
	wire.Uint(c, &r.Incarnation)
	wire.Uint(c, &r.Epoch)
}

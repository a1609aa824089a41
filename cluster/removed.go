package cluster

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// A removed node fails every handshake as a member, which looks like a fault of the others. So it
// asks where strangers may connect. The handshake proves who answers (doc/format/identity.md).

// questionWait bounds one question.
const questionWait = 3 * time.Second

// removalQuestion is the kind of notice by which a node asks whether it was removed.
var removalQuestion = noticeKind{"MEMBER1", "honeyant asks whether it was removed"}

func isQuestion(raw []byte) bool { return bytes.HasPrefix(raw, []byte(removalQuestion.magic)) }

// membership is what a member's map says of the node that asks.
type membership struct {
	Removed     bool
	Incarnation uint32
}

func (s *membership) fields(c *wire.Codec) {
	c.Bool(&s.Removed)
	wire.Uint(c, &s.Incarnation)
}

// serveQuestion answers from the newest map. A node that the map lacks was not removed: the map may
// be old.
func (a *Agent) serveQuestion(raw []byte) ([]byte, error) {
	node, m := a.o.Identity.signer(removalQuestion, raw), a.Map()
	if node == 0 || m == nil {
		return nil, honeyant.E(opJoin, honeyant.Invalid, "question", errors.New("no node of this colony has signed it"))
	}
	n, ok := m.Node(node)
	return wire.First.Marshal((&membership{ok && n.State == honeyant.NodeRemoved, m.Incarnation}).fields), nil
}

// RemovedAccordingTo reports whether a member answers that this node was removed. A member from
// before the given incarnation is not believed, since a restore may have undone the removal.
func (i *Identity) RemovedAccordingTo(ctx context.Context, d Dialer, member honeyant.Node, incarnation uint32) bool {
	ctx, cancel := context.WithTimeout(ctx, questionWait)
	defer cancel()
	question, err := i.sign(removalQuestion)
	if err != nil {
		return false
	}
	conn, err := d.Dial(ctx, member.Address, member.ID, rpc.ProtoJoin)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if writeJoin(conn, question) != nil {
		return false
	}
	raw, err := readJoin(conn, joinRequests)
	var s membership
	return err == nil && len(raw) > 0 && raw[0] == joinTaken && wire.Receive(raw[1:], s.fields) == nil && s.Removed && s.Incarnation >= incarnation
}

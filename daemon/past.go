package daemon

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

// A sole voter that starts while another node is away cannot tell whether its own disk went back in
// time. It serves, but harms nothing that the other may know of (rule 42).

// trust tells how far this node's own metadata can be relied on.
type trust struct {
	self    honeyant.NodeID
	direct  meta.Doer            // this node's own leader
	known   func() *honeyant.Map // this node's newest map
	damage  *damage
	past    func() raft.LogLoss
	compare func(context.Context, honeyant.NodeID) error
	halt    func(error)

	numbered atomic.Bool // skipNumbers is done
}

// unsure reports whether a node that is away may hold changes which this one has lost.
func (t *trust) unsure() bool {
	for _, id := range t.past().Unseen {
		if one, ok := t.known().Node(id); !ok || one.State != honeyant.NodeRemoved {
			return true
		}
	}
	return false
}

// skipNumbers comes before anything is served, once after each start.
func (t *trust) skipNumbers(ctx context.Context) error {
	if !t.numbered.Load() && t.unsure() {
		if _, err := t.direct.Do(ctx, meta.Skip()); err != nil {
			return err
		}
	}
	t.numbered.Store(true)
	return nil
}

// mayServe reports whether skipNumbers is done or needless.
func (t *trust) mayServe() bool { return t.numbered.Load() || !t.unsure() }

// compared serves only nodes that hold nothing which this one has lost.
func (t *trust) compared(h rpc.Handler) rpc.Handler {
	return func(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
		if err := t.compare(ctx, peer); err != nil {
			return nil, err
		}
		return h(ctx, peer, m, req)
	}
}

// yield gives up this node's metadata if it went back to a time when it was the only voter, and the
// colony has elected a leader without it.
func (t *trust) yield() {
	now, self := t.known(), t.self
	if now != nil && t.past().Ahead != 0 && now.Leader != self && holdersOf(now, self).voters > 1 {
		t.halt(raft.ErrDiverged)
	}
}

// trouble says why this node's metadata cannot be relied on, and what to do; "" if it can.
func (t *trust) trouble() (cause, do string) {
	m, self := t.known(), t.self
	past, h := t.past(), holdersOf(m, self)
	switch advice := t.damage.onlyCopy.Load(); {
	case past.Forked:
		return fmt.Sprintf("It went back in time and served on while %s was away, so each has changes that the other lacks.", nameOf(m, past.Ahead)),
			"Choose whose changes to keep, and run " + howto.Promote("that machine")
	case past.Ahead != 0:
		return fmt.Sprintf("It went back in time, and has stopped serving. %s has the newer metadata.", nameOf(m, past.Ahead)),
			"Run " + howto.Promote(nameOf(m, past.Ahead))
	case advice != nil:
		return "Its metadata is damaged, and no other machine has all of it.", *advice + "."
	case !past.Refilling || h.self == honeyant.RoleNone:
		return "", ""
	case !h.soleVoter():
		return "It has lost its metadata, and does not count until a leader has refilled it.", ""
	case len(h.others) == 0:
		return "It has lost its metadata.", "Run " + howto.Restore(nameOf(m, self))
	}
	return "It has lost its metadata. The mirror has a copy.", "Run " + howto.Promote(nameOf(m, h.others[0].ID))
}

// troubleText is trouble in one piece.
func (t *trust) troubleText() string {
	cause, do := t.trouble()
	return strings.TrimSpace(cause + " " + do)
}

func nameOf(m *honeyant.Map, id honeyant.NodeID) string {
	one, _ := m.Node(id)
	return human.Machine(id.String(), one.Name)
}

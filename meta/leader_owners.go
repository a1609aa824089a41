package meta

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/lease"
)

// takeOwner runs a TakeOwner, and deals with the leases of the machines that it shuts out.
func (t *leadership) takeOwner(ctx context.Context, call *Call, op *TakeOwner) (reply Reply, err error) {
	before := trees{newTx(t.l.state.View(), Env{}), op.Volume}.at(op.Ino)
	switch {
	case before.id == 0 || before.Epoch != op.Known || op.Ask: // MarkTree recalls the leases in a new tree
	case before.Node == 0:
		// Other machines flush while they still may. The first round brings their new files, the
		// second those files' data. The last one ends the leases that they have taken since.
		t.recallTree(ctx, call.Session, op.Volume, before.id)
		t.recallTree(ctx, call.Session, op.Volume, before.id)
		defer t.recallTree(ctx, call.Session, op.Volume, before.id)
	case op.Force && before.Node != t.sessions.nodeOf(call.Session):
		undo, err := t.retireLeases(ctx, call, before.Node)
		defer func() {
			if r, ok := reply.(*TakeOwnerReply); !ok || r.From != before.Node {
				undo()
			}
		}()
		if err != nil {
			return nil, err
		}
	}
	return t.do(ctx, call)
}

// treeRecallWait bounds one recallTree. Safety does not depend on it: a late Flush is refused.
const treeRecallWait = 500 * time.Millisecond

// recallTree recalls the exclusive leases that other sessions have in a tree.
func (t *leadership) recallTree(ctx context.Context, own honeyant.SessionID, v honeyant.VolumeID, id honeyant.TreeID) {
	ts, inside := trees{newTx(t.l.state.View(), Env{}), v}, map[lease.OpenFile]bool{}
	for _, f := range t.leases.HeldByOthers(own) {
		if i, _ := ts.peek(f.Ino); f.Volume == v && i.Attr.Tree == id {
			inside[f] = true
		}
	}
	if len(inside) > 0 {
		_, _ = t.poll(ctx, treeRecallWait, t.leases.RecallExclusive(func(f lease.OpenFile) bool { return inside[f] }))
	}
}

// silent reports whether a machine has been silent for long enough to lose its locks. Without a
// session, it counts from the end of its last one, so that it keeps its trees through a restart.
func (t *leadership) silent(node honeyant.NodeID) bool {
	return !t.stalled() && !slices.ContainsFunc(t.sessions.list(), func(s *session) bool {
		return s.node == node && (t.sessions.silence(s) <= t.patience.sessionTTL() || t.sessions.unreached(s))
	}) && t.sessions.sinceLeft(node) > t.patience.sessionTTL()
}

package metaclient

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// A Watch is called on the leader before it runs an operation for a machine. If it returns a
// function, that gets the outcome before the machine does.
type Watch func(ctx context.Context, caller honeyant.NodeID, op meta.Op) (ended func(error))

// run runs a call on the leader. w may be nil.
func (w Watch) run(ctx context.Context, l *meta.Leader, caller honeyant.NodeID, call meta.Call) (meta.Reply, lease.Grant, error) {
	var ended func(error)
	if w != nil {
		ended = w(ctx, caller, call.Op)
	}
	reply, grant, err := l.DoLeased(ctx, call)
	if ended != nil {
		ended(err)
	}
	return reply, grant, err
}

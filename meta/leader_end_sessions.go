package meta

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
)

// closesAtOnce is how many sessions are closed at the same time, to share commits.
const closesAtOnce = 64

// doEndingSessions runs a call that ends the sessions of a node, or with 0 those of all. If they
// are too many for one operation, it closes them first. The size is checked last, so a call that
// is refused for another reason closes none.
func doEndingSessions(ctx context.Context, t *leadership, call *Call, node honeyant.NodeID) (Reply, error) {
	reply, err := t.do(ctx, call)
	if !errors.Is(err, honeyant.TooLarge) {
		return reply, err
	}
	list, err := Do(ctx, t.l.Direct(), &ListSessions{})
	if err != nil {
		return nil, err
	}
	var closes errgroup.Group
	closes.SetLimit(closesAtOnce)
	for _, s := range list.Sessions {
		if s.Dead || node != 0 && s.Node != node {
			continue
		}
		closes.Go(func() error {
			_, err := t.do(ctx, &Call{Op: &CloseSession{Session: s.ID}})
			return err
		})
	}
	err = closes.Wait()
	if err != nil {
		return nil, err
	}
	return t.do(ctx, call)
}

// This file moves a service to a stand-by machine. It succeeds only once that machine runs the
// service.

package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// HandOverDeadline allows for both hooks, of 30 s each. It begins anew while the old machine
	// reports that it is stopping, which its --stop-timeout bounds.
	HandOverDeadline = 2 * time.Minute
	handOverPace     = 100 * time.Millisecond
)

// NewProblem returns a problem of one of the kinds that a service has got since it was old.
func NewProblem(old, now *api.ServiceStatus, kinds ...string) *api.ServiceProblem {
	for _, p := range now.Problems {
		known := slices.ContainsFunc(old.Problems, func(q api.ServiceProblem) bool { return q.At.Equal(p.At) })
		if !known && p.Epoch >= old.Epoch && slices.Contains(kinds, p.Kind) {
			return &p
		}
	}
	return nil
}

// HandOver returns the service as it was last seen. It repeats its request, since a new leader
// does not know of it.
func HandOver(ctx context.Context, call controller.Call, old api.ServiceStatus, to string) (api.ServiceStatus, error) {
	if to != "" && (to == old.Name || to == old.Node) {
		return old, nil
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	late := time.AfterFunc(HandOverDeadline, func() { cancel(context.DeadlineExceeded) })
	defer late.Stop()
	s, req := old, api.HandOverRequest{Dir: honeyant.Ino(old.Inode), Epoch: old.Epoch, To: to}
	for first := true; ; first = false {
		if err := api.ServiceHandOverMethod.Call(ctx, call, req, nil); err != nil && first {
			return s, fmt.Errorf("%s: %w", old.Path, err)
		}
		var all []api.ServiceStatus
		_ = api.ServiceLsMethod.Query(ctx, call, &all) // a change of leader passes
		if i := slices.IndexFunc(all, func(one api.ServiceStatus) bool { return one.Inode == old.Inode }); i >= 0 {
			s = all[i]
			stays := s.Epoch == old.Epoch && s.Node == old.Node
			switch p := NewProblem(&old, &s, failover.Forked, failover.Exits, failover.Settings); {
			case p != nil && p.Kind == failover.Settings:
				return s, fmt.Errorf("%s was not moved. %s %s", s.Path, p.Text, p.Do)
			case p != nil:
				return s, fmt.Errorf("%s does not keep running. %s %s", s.Path, p.Text, p.Do)
			case stays && s.State == failover.Stopping:
				late.Reset(HandOverDeadline)
			case stays || s.State != failover.Running:
			case s.Node == old.Node || to != "" && to != s.Name && to != s.Node:
				return s, fmt.Errorf("%s runs on %s, because the next machine did not keep it; see its log there, and: honeyant status", s.Path, s.Name)
			default:
				return s, nil
			}
		}
		if wait.For(ctx, handOverPace) == nil {
			continue
		}
		if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			return s, fmt.Errorf("%s does not run on another machine after %s; see: honeyant service ls", old.Path, HandOverDeadline)
		}
		return s, errors.New("interrupted; the hand-over goes on")
	}
}

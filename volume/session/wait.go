package session

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/lazy"
)

// ErrDeadline is the cause of a call that timed out waiting for other nodes.
var ErrDeadline = errors.New("the colony did not answer within call_deadline")

// Within limits ctx to the given deadline.
func Within(ctx context.Context, deadline time.Duration) (context.Context, context.CancelFunc) {
	if d, ok := ctx.Deadline(); ok && time.Until(d) <= deadline {
		return ctx, func() {}
	}
	// Most calls never block, so start no timer yet.
	bounded := lazy.WithTimeoutCause(ctx, deadline, ErrDeadline)
	return bounded, bounded.End
}

// OutcomeUnknown reports whether an operation that returned err may still have taken effect.
func OutcomeUnknown(err error) bool {
	if err == nil {
		return false
	}
	switch honeyant.KindOf(err) {
	case honeyant.Unavailable, honeyant.Interrupted, honeyant.Other, honeyant.Internal, honeyant.Fenced, honeyant.NotLeader, honeyant.Superseded:
		return true
	}
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

package session

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// ErrDeadline is the cause of a call that timed out waiting for other nodes.
var ErrDeadline = errors.New("the colony did not answer within call_deadline")

// Within limits ctx to the given deadline.
func Within(ctx context.Context, deadline time.Duration) (context.Context, context.CancelFunc) {
	if d, ok := ctx.Deadline(); ok && time.Until(d) <= deadline {
		return ctx, func() {}
	}
	// Most calls never block, so start no timer yet.
	bounded := syncx.LazyTimeoutCause(ctx, deadline, ErrDeadline)
	return bounded, bounded.End
}

// Bounded is Within, but leaves any deadline that ctx has.
func Bounded(ctx context.Context, deadline time.Duration) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return Within(ctx, deadline)
}

// anyOutage is the deadline for storing what programs were told is done.
const anyOutage = 10 * 365 * 24 * time.Hour

// Patient returns the context for such work. It runs in the background, and programs that wait for
// it have their own deadlines. Without a deadline, the layers below would apply their defaults.
func Patient(ctx context.Context) (context.Context, context.CancelFunc) {
	return Within(ctx, anyOutage)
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

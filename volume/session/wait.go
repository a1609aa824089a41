package session

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/lazy"
)

// ErrDeadline is why a call ends that has waited for others for too long.
var ErrDeadline = errors.New("the colony did not answer within call_deadline")

// Within bounds ctx by the deadline of calls.
func Within(ctx context.Context, deadline time.Duration) (context.Context, context.CancelFunc) {
	if d, ok := ctx.Deadline(); ok && time.Until(d) <= deadline {
		return ctx, func() {}
	}
	bounded := lazy.WithTimeoutCause(ctx, deadline, ErrDeadline) // most calls wait for nobody
	return bounded, bounded.End
}

// OutcomeUnknown reports whether an operation that failed may have been done all the same.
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

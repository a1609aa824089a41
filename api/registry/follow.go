// This file keeps a copy of part of the registry current, through elections and restarts of the
// daemon. After each change, a new read begins and is retried until it succeeds.

package registry

import (
	"context"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// watchDeadline bounds a long poll, which the daemon ends after a minute.
	watchDeadline = 75 * time.Second
	// retryPause follows each failure.
	retryPause = time.Second
)

// Follow calls read until ctx ends: at once, after each change below prefix, after each failure,
// and about once a minute. failed gets the first error of each series, and may be nil.
func (c Client) Follow(ctx context.Context, prefix string, read func(context.Context) error, failed func(error)) {
	var seen uint64
	for failing := false; ctx.Err() == nil; {
		err := read(ctx)
		if err == nil {
			poll, cancel := context.WithTimeout(ctx, watchDeadline)
			seen, err = c.Watch(poll, prefix, seen)
			cancel()
		}
		if err != nil && !failing && failed != nil && ctx.Err() == nil {
			failed(err)
		}
		failing = err != nil
		if failing {
			seen = 0                      // entries that return to an earlier state may have its stamp again
			_ = wait.For(ctx, retryPause) // the loop sees the end
		}
	}
}

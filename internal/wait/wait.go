// Package wait computes the pauses between tries, and waits for as long as a context lasts.
//
// A wait that is already over starts no timer. In a synctest bubble, Go 1.26 fires such a timer on
// the caller's thread, and two of them at once can crash the race detector.
package wait

import (
	"context"
	"time"
)

// For pauses for d, or returns why ctx ended.
func For(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return context.Cause(ctx)
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// At calls f in its own goroutine at the deadline, unless stop is called before the deadline.
func At(deadline time.Time, f func()) (stop func()) {
	d := time.Until(deadline)
	if d <= 0 {
		go f()
		return func() {}
	}
	t := time.AfterFunc(d, f)
	return func() { t.Stop() }
}

// Next returns the pause that follows last: twice as long, but within least and most. If there was
// none yet, pass zero and get least.
func Next(last, least, most time.Duration) time.Duration {
	if last > most/2 { // also keeps the product from overflowing
		return most
	}
	return min(max(2*last, least), most)
}

// Nth returns first doubled n times, but at most most. It is for callers that count failures.
func Nth(n int, first, most time.Duration) time.Duration {
	d := min(first, most)
	for ; n > 0 && 0 < d && d < most; n-- {
		d = Next(d, first, most)
	}
	return d
}

// Backoff is pauses of which each is twice as long as the one before, up to a second. Its value is
// the first one.
type Backoff time.Duration

// Wait pauses, or returns why ctx ended.
func (b *Backoff) Wait(ctx context.Context) error {
	d := time.Duration(*b)
	*b = Backoff(Next(d, 0, time.Second))
	return For(ctx, d)
}

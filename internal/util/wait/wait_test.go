package wait

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoffDoublesUpToASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := Backoff(300 * time.Millisecond)
		for _, want := range []time.Duration{300, 600, 1000, 1000} {
			began := time.Now()
			if err := b.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := time.Since(began); got != want*time.Millisecond {
				t.Errorf("paused for %v, not %d ms", got, want)
			}
		}
	})
}

func TestNextAndNthDoubleWithinLimits(t *testing.T) {
	var last time.Duration
	for n, want := range []time.Duration{3, 6, 12, 24, 25, 25} {
		if last = Next(last, 3, 25); last != want || Nth(n, 3, 25) != want {
			t.Errorf("pause %d: Next %d, Nth %d, want %d", n, last, Nth(n, 3, 25), want)
		}
	}
	if got := Nth(math.MaxInt, time.Second, math.MaxInt64); got != math.MaxInt64 {
		t.Errorf("after very many failures: %v", got)
	}
	if Next(0, 9, 5) != 5 || Nth(0, 9, 5) != 5 {
		t.Error("the first pause is longer than the longest")
	}
}

func TestPauseEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		why := errors.New("stopped")
		ctx, cancel := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Second, func() { cancel(why) })
		began := time.Now()
		if err := For(ctx, time.Hour); !errors.Is(err, why) || time.Since(began) != time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

package wait

import (
	"context"
	"errors"
	"math"
	"sync"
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

func TestNoPauseReportsAnEndedContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 {
		if err := For(ctx, 0); !errors.Is(err, context.Canceled) {
			t.Fatalf("got %v", err)
		}
	}
}

func TestAtCallsAtTheDeadlineUnlessStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		stop := At(began.Add(time.Second), func() { t.Error("called after stop") })
		stop()
		called := make(chan time.Duration)
		for _, d := range []time.Duration{-time.Second, 0, time.Minute} {
			At(began.Add(d), func() { called <- time.Since(began) })
			if got := <-called; got != max(d, 0) {
				t.Errorf("a deadline in %v: called after %v", d, got)
			}
		}
	})
}

// With timers, these calls crash the race detector.
func TestManyWaitsThatAreOver(t *testing.T) {
	for name, wait := range map[string]func(*testing.T){
		"For": func(t *testing.T) {
			if err := For(context.Background(), 0); err != nil {
				t.Error(err)
			}
		},
		"At": func(*testing.T) {
			called := make(chan struct{})
			At(time.Now(), func() { close(called) })
			<-called
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				var waiters sync.WaitGroup
				for range 500 {
					waiters.Go(func() {
						for range 100 {
							wait(t)
						}
					})
				}
				waiters.Wait()
				if took := time.Since(began); took != 0 {
					t.Errorf("waited for %v", took)
				}
			})
		})
	}
}

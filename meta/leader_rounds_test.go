package meta_test

import (
	"context"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// quorum answers after a millisecond and notes when it was asked.
type quorum struct {
	born  time.Time
	mu    sync.Mutex
	asked []time.Duration
}

func (q *quorum) ask(context.Context) error {
	q.mu.Lock()
	q.asked = append(q.asked, time.Since(q.born))
	q.mu.Unlock()
	time.Sleep(time.Millisecond)
	return nil
}

// TestCallsInNoHurryShareARound has calls come at 0, 30 and 60 ms that can wait for 100 ms: one
// question serves them.
func TestCallsInNoHurryShareARound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &quorum{born: time.Now()}
		v := meta.NewRounds(t.Context(), q.ask)
		var calls sync.WaitGroup
		for i := range 3 {
			calls.Go(func() {
				time.Sleep(time.Duration(i) * 30 * time.Millisecond)
				if err := v.VerifyAmong(t.Context(), 100*time.Millisecond, math.MaxInt); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
		if len(q.asked) != 1 || q.asked[0] != 100*time.Millisecond {
			t.Fatalf("asked at %v, want once after 100ms", q.asked)
		}
	})
}

// TestACallInAHurryTakesTheOthersAlong has one come meanwhile that cannot wait.
func TestACallInAHurryTakesTheOthersAlong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &quorum{born: time.Now()}
		v := meta.NewRounds(t.Context(), q.ask)
		var calls sync.WaitGroup
		calls.Go(func() {
			if err := v.VerifyAmong(t.Context(), 100*time.Millisecond, math.MaxInt); err != nil {
				t.Error(err)
			}
			if d := time.Since(q.born); d != 21*time.Millisecond {
				t.Errorf("answered after %v, want 21ms", d)
			}
		})
		time.Sleep(20 * time.Millisecond)
		if err := v.Verify(t.Context()); err != nil {
			t.Fatal(err)
		}
		calls.Wait()
		if len(q.asked) != 1 {
			t.Fatalf("asked at %v, want once", q.asked)
		}
	})
}

// TestTheEndOfALeadershipEndsPatience ends the leadership while a call waits.
func TestTheEndOfALeadershipEndsPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &quorum{born: time.Now()}
		leadership, end := context.WithCancel(t.Context())
		v := meta.NewRounds(leadership, q.ask)
		time.AfterFunc(10*time.Millisecond, end)
		if err := v.VerifyAmong(t.Context(), time.Second, math.MaxInt); honeyant.KindOf(err) != honeyant.NotLeader {
			t.Fatalf("got %v, want NotLeader", err)
		}
		v.End()
		if d := time.Since(q.born); d != 10*time.Millisecond || len(q.asked) != 0 {
			t.Fatalf("ended after %v, asked at %v", d, q.asked)
		}
	})
}

// TestSlowRoundsOverlap has calls come while earlier rounds wait for a distant quorum.
func TestSlowRoundsOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trip = 300 * time.Millisecond
		v := meta.NewRounds(t.Context(), func(context.Context) error { time.Sleep(trip); return nil })
		var calls sync.WaitGroup
		for range 50 {
			calls.Go(func() {
				began := time.Now()
				if err := v.Verify(t.Context()); err != nil || time.Since(began) < trip || time.Since(began) > trip+20*time.Millisecond {
					t.Errorf("answered after %v: %v", time.Since(began), err)
				}
			})
			time.Sleep(7 * time.Millisecond)
		}
		calls.Wait()
	})
}

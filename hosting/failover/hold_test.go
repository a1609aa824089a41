package failover

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var holdingOwner = Owner{Node: 1, Holder: Holder, Epoch: 1}

// answerTime is how long a scheduler takes to answer a report.
func answerTime(t *testing.T, b *Scheduler, r Report) time.Duration {
	began := time.Now()
	r.Timeout = DefaultTimeout
	_, owner := b.Report(r, holdingOwner, began)
	b.Hold(t.Context(), r, owner)
	return time.Since(began)
}

func TestOnlyOldNewsToAStandbyIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(Scheduler)
		for i, step := range []struct {
			Report
			held bool
		}{
			{Report{Node: 1, Running: true}, false},
			{Report{Node: 1, Running: true}, false},
			{Report{Node: 2, Running: true}, false}, // it must kill its command
			{Report{Node: 2, Running: true}, false},
			{Report{Node: 2}, false},
			{Report{Node: 2}, true},
			{Report{Node: 2}, true},
			{Report{Node: 2}, true},
			{Report{Node: 2}, false}, // the owner has fallen silent
		} {
			d := answerTime(t, b, step.Report)
			if (d > 0) != step.held || d > LongestHold {
				t.Errorf("report %d was answered after %v", i, d)
			}
		}
	})
}

func TestHoldsLeaveRoomForHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(Scheduler)
		answerTime(t, b, Report{Node: 1, Running: true})
		answerTime(t, b, Report{Node: 2})
		for range 2 {
			var held atomic.Int32
			var all sync.WaitGroup
			for range 2 * mostHolds {
				all.Go(func() {
					d := answerTime(t, b, Report{Node: 2})
					if d > 0 {
						held.Add(1)
					}
				})
			}
			all.Wait()
			if held.Load() != mostHolds {
				t.Errorf("%d reports were held", held.Load())
			}
		}
	})
}

package daemon

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type countedTransfers struct {
	*stage
	count atomic.Int32
}

func (c *countedTransfers) TransferLeadership(context.Context) error {
	c.count.Add(1)
	return nil
}

func TestALeaderWithoutAnEpochHandsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := newStage(t)
		quorum := &countedTransfers{stage: s}
		l.quorum = quorum
		l.prepare = func(context.Context) error { return context.Canceled }
		handsOverAfter := func(want time.Duration) {
			t.Helper()
			quorum.count.Store(0)
			time.Sleep(want - time.Second)
			early := quorum.count.Load()
			time.Sleep(time.Second + 2*examTick)
			if early != 0 || quorum.count.Load() != 1 {
				t.Errorf("%d handovers before %v, and %d soon after", early, want, quorum.count.Load())
			}
		}
		for term, want := range []time.Duration{30 * time.Second, time.Minute, 2 * time.Minute} {
			l.begin(uint64(term + 1))
			handsOverAfter(want)
		}

		s.epoch.Store(1)
		time.Sleep(20 * time.Minute)
		if quorum.count.Load() != 1 {
			t.Error("a leader that serves hands over")
		}
		s.epoch.Store(0) // a proposal has failed
		handsOverAfter(30 * time.Second)
	})
}

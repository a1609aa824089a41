package failover

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestATakeCallsAReleaseOffOrWaitsForIt(t *testing.T) {
	for takeAfter, want := range map[time.Duration]bool{time.Second: false, 9 * time.Second: true, time.Minute: true} {
		synctest.Test(t, func(t *testing.T) {
			var s Stays
			var released atomic.Bool
			s.Begin(t.Context(), Stay{For: 8 * time.Second}, func(context.Context) {
				time.Sleep(3 * time.Second)
				released.Store(true)
			})
			time.Sleep(takeAfter)
			err := s.End(t.Context(), 0)
			atTake := released.Load()
			time.Sleep(time.Hour)
			if err != nil || atTake != want || released.Load() != want {
				t.Errorf("a take after %s: released before it: %t, later: %t, %v", takeAfter, atTake, released.Load(), err)
			}
		})
	}
}

package metaclient

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta/lease"
)

func TestIdleSessionRenewsLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		s := &Session{born: time.Now(), wake: make(chan struct{}, 1)}
		s.leases.forget = func([]lease.OpenFile) {}
		s.leaseTTL.Store(int64(time.Second))
		renew := func(took time.Duration, answered bool, want time.Duration) {
			t.Helper()
			began := time.Since(s.born)
			if time.Sleep(took); answered {
				s.heard.Store(int64(began))
			}
			if got := s.renewPause(4*time.Second, began); got != want {
				t.Fatalf("the pause is %v, want %v", got, want)
			}
		}
		for range idleRenewals - 1 {
			renew(ms, true, 250*ms)
		}
		<-worker.After(time.Second)
		renew(ms, true, 749*ms)
		time.Sleep(499 * ms)
		renew(ms, true, 249*ms)     // the pulse after that would be too late
		renew(250*ms, true, 375*ms) // a slow link
		renew(ms, false, 250*ms)    // a new leader must hear of it in time
		if s.Era(); len(s.wake) != 1 {
			t.Error("the first use does not renew the leases")
		}
		renew(ms, true, 250*ms)
	})
}

package meta_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

// renewSlowly returns the TTL that a session gets whose renewals take so long.
func (s *leaser) renewSlowly(takes time.Duration) time.Duration {
	s.t.Helper()
	epoch, _ := s.l.Epoch()
	r, err := s.l.RenewSlowly(s.t.Context(), s.id, epoch, true, takes)
	if err != nil {
		s.t.Fatal(err)
	}
	synctest.Wait()
	s.term = r.LeaseTerm
	return r.LeaseTTL
}

// waitOfChange returns how long a change waits for the silent sessions.
func (s *leaser) waitOfChange(name string) time.Duration {
	s.t.Helper()
	s.renew()
	began := time.Now()
	_, err := s.change(create(name))
	for errors.Is(err, honeyant.Busy) {
		s.renew()
		_, err = s.change(create(name))
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return time.Since(began).Round(10 * time.Millisecond)
}

func TestLeaseFollowsTheRoundTrip(t *testing.T) {
	const ms = time.Millisecond
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, stop func()) {
		far, near := newLeaser(t, l), newLeaser(t, l)
		if _, err := l.Direct().Do(t.Context(), meta.RaiseLevel(wire.Third)); err != nil {
			t.Fatal(err)
		}
		if ttl := far.renewSlowly(time.Hour); ttl != time.Second {
			t.Errorf("a TTL of %v is granted before it is committed", ttl)
		}
		for takes, want := range map[time.Duration]time.Duration{0: 1000 * ms, 250 * ms: 1000 * ms, 300 * ms: 1500 * ms, 600 * ms: 2500 * ms, time.Hour: 2500 * ms} {
			if ttl := far.renewSlowly(takes); ttl != want {
				t.Errorf("renewals of %v get a TTL of %v, want %v", takes, ttl, want)
			}
		}

		far.mustRead(lookup("a"))
		far.renewSlowly(0) // the earlier, longer lease may still be in use
		if took := near.waitOfChange("a"); took != 3750*ms {
			t.Errorf("a change waits %v for the far session", took)
		}

		far.renewSlowly(600 * ms)
		stop()
		l, stop = r.Lead(t, 1, meta.LeaderOptions{})
		far.l, near.l = l, l
		if took := near.waitOfChange("b"); took != 3750*ms {
			t.Errorf("a new leader waits %v for the far session", took)
		}

		time.Sleep(time.Minute)
		stop()
		near.l, _ = r.Lead(t, 0, meta.LeaderOptions{})
		if took := near.waitOfChange("c"); took != 1500*ms {
			t.Errorf("a minute after the last slow renewal, a new leader waits %v", took)
		}
	})
}

// An older program could lead next, and would not wait for a longer lease.
func TestLongLeasesNeedLevel3(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		far := newLeaser(t, l)
		for range 5 {
			if ttl := far.renewSlowly(time.Second); ttl != time.Second {
				t.Fatalf("the TTL is %v", ttl)
			}
			time.Sleep(time.Second)
		}
	})
}

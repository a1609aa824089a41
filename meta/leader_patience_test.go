package meta_test

import (
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/timeouts"
)

func setPatience(t *testing.T, l *meta.Leader, wait time.Duration) {
	t.Helper()
	raiseLevel(t, l, feature.Patience)
	old := mustDo(t, l.Direct(), &meta.GetSetting{Name: timeouts.SettingName})
	mustDo(t, l.Direct(), &meta.PutSetting{Name: timeouts.SettingName, Value: timeouts.Parse(old.Value).With(wait).Encode()})
}

func changeLater(t *testing.T, l *meta.Leader, ino honeyant.Ino) (over func() (bool, error)) {
	return background(func() error {
		_, err := l.Direct().Do(t.Context(), chmod(ino, 0o700))
		return err
	})
}

// The recall may come before the holder's term ends, or after.
func TestAHolderReturnsWithinThePatience(t *testing.T) {
	for _, recallAt := range []time.Duration{0, 3 * time.Second} {
		leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
			setPatience(t, l, 10*time.Second)
			a, d, e, ino := holderOfTwo(t, l)
			time.Sleep(recallAt)
			changed := changeLater(t, l, d)
			time.Sleep(9*time.Second - recallAt)
			a.renew()
			if lost := a.reclaim(lease.ReclaimedFile{OpenFile: file(d), Version: 1}, lease.ReclaimedFile{OpenFile: file(e), Version: 1}); lost != nil {
				t.Fatal(lost)
			}
			if got := a.recalls(); !slices.Equal(got, []honeyant.Ino{d}) {
				t.Errorf("recalled: %v", got)
			}
			a.mustFlush(makeIn(d, "x", ino))
			wantOver(t, changed, false)
			a.returns(d)
			wantOver(t, changed, true)
		})
	}
}

func TestPatienceChangesWhileACallWaits(t *testing.T) {
	const ms = time.Millisecond
	for next, revokedAt := range map[time.Duration]time.Duration{0: 1500 * ms, 5000 * ms: 5000 * ms, 15000 * ms: 15000 * ms} {
		leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
			setPatience(t, l, 10*time.Second)
			_, d, _, _ := holderOfTwo(t, l)
			changed := changeLater(t, l, d)
			time.Sleep(time.Second)
			setPatience(t, l, next)
			time.Sleep(revokedAt - time.Second - ms)
			wantOver(t, changed, false)
			time.Sleep(200 * ms)
			wantOver(t, changed, true)
		})
	}
}

func TestPatienceLeavesSharedLeasesAlone(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		setPatience(t, l, 10*time.Second)
		reader, writer := newLeaser(t, l), newLeaser(t, l)
		if ttl := reader.renewSlowly(0); ttl != time.Second {
			t.Errorf("the TTL is %v", ttl)
		}
		reader.mustRead(lookup("a"))
		if took := writer.waitOfChange("a"); took != 1500*time.Millisecond {
			t.Errorf("a change waits %v for a silent reader", took)
		}
	})
}

func TestARestartIsNotMissed(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		paused, restarted := newLeaser(t, l), newLeaser(t, l)
		time.Sleep(6 * time.Second)
		paused.renew()
		if _, err := l.RenewLeases(t.Context(), restarted.id, 0, true); err != nil {
			t.Fatal(err)
		}
		if p, r := l.Missed(1, paused.id), l.Missed(1, restarted.id); p != 6*time.Second || r != 0 {
			t.Errorf("missed for %v in a pause, and for %v in a restart", p, r)
		}
	})
}

func TestWhomANewLeaderWaitsFor(t *testing.T) {
	const patient, usual = 10 * time.Second, 1500 * time.Millisecond
	for name, c := range map[string]struct {
		before func(*leaser)
		want   time.Duration
	}{
		"just silent": {func(*leaser) {}, patient},
		"long silent": {func(*leaser) { time.Sleep(time.Minute) }, usual},
		"back again": {func(s *leaser) {
			time.Sleep(time.Minute)
			s.renew()
			time.Sleep(2 * time.Second)
		}, patient},
		"stopped": {func(s *leaser) {
			if _, err := s.l.Renew(s.t.Context(), s.id); err != nil {
				s.t.Fatal(err)
			}
		}, usual},
	} {
		leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, stop func()) {
			setPatience(t, l, patient)
			c.before(newLeaser(t, l))
			stop()
			l, _ = r.Lead(t, 1, meta.LeaderOptions{})
			if took := newLeaser(t, l).waitOfChange("a"); took != c.want {
				t.Errorf("%s: a change waits %v, want %v", name, took, c.want)
			}
		})
	}
}

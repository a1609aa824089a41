package meta_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metatest"
)

// A disk that hangs keeps a proposal waiting after its leadership has ended. The node's own session
// must not be answered from that leadership: it would never reclaim its leases from the next one.
func TestEndedLeadershipAnswersNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := metatest.NewReplicas(t)
		l := meta.NewLeader(r.States[0], r, meta.LeaderOptions{})
		ctx, stepDown := context.WithCancel(t.Context())
		go l.Lead(ctx, 1)
		metatest.WaitFor(t, func() bool { _, ok := l.Epoch(); return ok })
		metatest.Found(t, l.Direct(), "x", 1, 1<<30)
		opened, err := meta.Do(t.Context(), l.Direct(), &meta.OpenSession{Node: 1})
		if err != nil {
			t.Fatal(err)
		}
		epoch, _ := l.Epoch()

		var hangs atomic.Bool
		answers := make(chan struct{})
		defer close(answers)
		r.SetBefore(func() {
			hangs.Store(true)
			<-answers
		})
		go meta.Do(t.Context(), l.Direct(), &meta.PutSetting{Name: "x", Value: []byte("y")})
		metatest.WaitFor(t, hangs.Load)
		stepDown()
		synctest.Wait()

		_, reclaimed := l.Reclaim(t.Context(), opened.Session, lease.Claim{Epoch: epoch + 1, Last: true})
		for call, err := range map[string]error{
			"Reclaim":      reclaimed,
			"Reassert":     l.Reassert(opened.Session, meta.Reasserted{Epoch: epoch + 1}, nil, true),
			"Return":       l.Return(t.Context(), opened.Session, 1, nil),
			"ReleaseOpens": l.ReleaseOpens(opened.Session, nil),
		} {
			if !errors.Is(err, honeyant.NotLeader) {
				t.Errorf("%s: %v", call, err)
			}
		}
		if _, leads := l.Epoch(); leads {
			t.Error("it still has an epoch")
		}
	})
}

package meta_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

// Calls from the leader's own machine pass no decoder.
func TestWhatCouldNotBeReadAgainIsRefused(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, stop func()) {
		entries := len(r.Log())
		for _, op := range []meta.Op{
			&meta.PutSetting{Name: strings.Repeat("x", kv.MaxKey), Value: []byte("x")}, // a key
			&meta.OpenSession{Node: 1, Name: strings.Repeat("x", 301)},                 // a record that each leader loads
		} {
			if _, err := l.Direct().Do(t.Context(), op); err == nil || len(r.Log()) != entries {
				t.Errorf("%v has reached the log: %v", op.Code(), err)
			}
			_, err := meta.EncodeCheckedOp(wire.Newest, &meta.Flush{Records: []meta.JournalRecord{record(op)}})
			wantKind(t, err, honeyant.NameTooLong)
		}
		stop()
		next, _ := r.Lead(t, 1, meta.LeaderOptions{})
		mustDo(t, next.Direct(), create("g"))
	})
}

func TestMoreSessionsEndThanOneOperationHolds(t *testing.T) {
	for _, op := range []meta.Op{&meta.RemoveNode{ID: 2}, &meta.RaiseIncarnation{From: 1}} {
		test := func(t *testing.T) {
			r := metatest.NewReplicas(t)
			l, stop := r.Lead(t, 0, meta.LeaderOptions{})
			metatest.Found(t, l.Direct(), "x", 2, 1<<30)
			other := openSession(t, l)
			for range meta.MaxTouched + 1 {
				mustDo(t, l.Direct(), &meta.OpenSession{Node: 2})
			}
			_, err := l.Direct().Do(t.Context(), op)
			if err != nil {
				t.Fatal(err)
			}
			stop()
			next, _ := r.Lead(t, 1, meta.LeaderOptions{})
			var left, want []honeyant.SessionID
			for _, s := range mustDo(t, next.Direct(), &meta.ListSessions{}).Sessions {
				if !s.Dead {
					left = append(left, s.ID)
				}
			}
			if op.Code() == meta.CodeRemoveNode {
				want = append(want, other)
			}
			if !slices.Equal(left, want) {
				t.Errorf("the sessions %v are left, not %v", left, want)
			}
		}
		t.Run(op.Code().String(), func(t *testing.T) { synctest.Test(t, test) })
	}
}

package meta_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/rpc/wire"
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

package snapshot_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// vanishing answers as if the next directories had been replaced since they were listed.
type vanishing struct {
	meta.Doer
	left atomic.Int32
}

func (d *vanishing) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if _, reads := op.(*meta.GetXattr); reads && d.left.Add(-1) >= 0 {
		return nil, honeyant.Stale
	}
	return d.Doer.Do(ctx, op)
}

func TestAListLacksNoSnapshotWhileOthersBecomeReady(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		d := &vanishing{Doer: r.c.Leader.Direct()}
		r.lead(d)
		r.ok(r.a.Mkdir("d"))
		r.create("d", "one")
		time.Sleep(time.Second) // then only the list asks
		d.left.Store(3)
		if got := r.list(); !slices.Equal(got, []string{"one"}) {
			t.Errorf("%q", got)
		}
	})
}

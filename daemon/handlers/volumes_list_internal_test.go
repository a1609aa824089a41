package handlers

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

const roundTrip = 300 * time.Millisecond

// distant is a leader that is a round trip away.
type distant struct {
	meta.Doer
	calls atomic.Int64
}

func (d *distant) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	d.calls.Add(1)
	time.Sleep(roundTrip)
	return d.Doer.Do(ctx, op)
}

func (r *rig) volumeCommands() *volumeCommands {
	return &volumeCommands{meta: r.direct, paths: r.paths, owners: &ownerCommands{},
		policies: &policyCommands{known: r.tracker.Map},
		quotas:   &quotaCommands{meta: r.direct, paths: r.paths}}
}

func TestAListOfVolumesTakesAFewRoundTrips(t *testing.T) {
	withRig(t, func(r *rig) {
		vc := r.volumeCommands()
		var want []volumes.Volume
		create := func(upTo int) {
			for n := len(want); n < upTo; n++ {
				v, err := vc.create(r.ctx, volumes.Request{Name: fmt.Sprintf("v%04d", n), Options: volumes.Options{Size: int64(n) << 20, Shared: n%2 == 0}})
				r.ok(v, err)
				want = append(want, v)
			}
		}
		lists := func(mostTrips int) {
			t.Helper()
			leader := &distant{Doer: r.direct}
			far := *vc
			far.meta = leader
			began := time.Now()
			got, err := far.list(r.ctx, api.None{})
			trips := int(time.Since(began) / roundTrip)
			if err != nil || !slices.Equal(got, want) || trips > mostTrips || leader.calls.Load() > int64(mostTrips) {
				t.Errorf("%d of %d volumes, %v, in %d round trips and %d calls", len(got), len(want), err, trips, leader.calls.Load())
			}
		}
		lists(1)
		create(1000)
		r.put("volumes/own/file", nil)
		r.put("volumes/v0001/file", []byte("counted"))
		var err error
		want[1], err = vc.get(r.ctx, volumes.Request{Name: "v0001"})
		r.ok(nil, err)
		lists(3)

		// Large attributes end a page early. Neither files nor hidden names are volumes.
		above, err := r.volume.Lookup(r.ctx, honeyant.RootIno, volumes.Dir)
		r.ok(above, err)
		for n := range 20 {
			node := vfs.NewNode{Parent: above.Ino, Name: fmt.Sprint("file", n), Mode: honeyant.ModeFile | 0o600}
			if n%2 == 0 {
				node.Name, node.Mode = fmt.Sprint(".new-", n), honeyant.ModeDir|0o700
			}
			made, err := r.volume.Make(r.ctx, node)
			r.ok(made, err)
			r.ok(nil, r.volume.SetXattr(r.ctx, &meta.SetXattr{Ino: made.Ino, Name: volumes.Marker, Value: []byte("{}" + strings.Repeat(" ", 60_000))}))
		}
		create(1030) // more than a page of names, and of quotas
		lists(6)
	})
}

func TestAVolumeKnowsItsOrigin(t *testing.T) {
	withRig(t, func(r *rig) {
		vc := r.volumeCommands()
		if v, err := vc.create(r.ctx, volumes.Request{Name: "new"}); err != nil || v.Origin != volumes.MadeEmpty {
			t.Errorf("%+v, %v", v, err)
		}
	})
}

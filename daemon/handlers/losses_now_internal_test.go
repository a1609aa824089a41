package handlers

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
)

func TestAConflictNamesItsCopyOnlyWhileItIsThere(t *testing.T) {
	withRig(t, func(r *rig) {
		r.put(".conflicts/0/7-a in b", nil)
		copies := newConflictCopies(r.direct)
		for place, there := range map[string]bool{"/.conflicts/0/7-a in b": true, "/.conflicts/0/8-b": false, "/.conflicts/1000/7-a": false} {
			l := record.Loss{Kind: record.LossConflict, Detail: "another machine changed it too; the late version is in " + place}
			got := copies.detail(r.ctx, &l)
			if strings.Contains(got, place) != there || strings.Contains(got, "moved or deleted") == there {
				r.t.Errorf("%s: %s", place, got)
			}
		}
	})
}

func TestALeftOutChangeHidesNoLostData(t *testing.T) {
	withRig(t, func(r *rig) {
		note := func(l record.Loss) bool {
			r.ok(meta.Do(r.ctx, r.direct, &meta.NoteLosses{Losses: []record.Loss{l}}))
			sums, _, err := sumLosses(r.ctx, r.direct)
			r.ok(nil, err)
			return sums[0].LeftOut
		}
		removal := record.Loss{Kind: record.LossWrite, Path: "/a", Changes: 1, Detail: "another machine changed it too; the late removal was left out"}
		if !note(removal) {
			r.t.Error("a removal counts as data")
		}
		removal.Path = "/c"
		if note(record.Loss{Kind: record.LossWrite, Path: "/b", Bytes: 5, Detail: "no space left"}) || note(removal) {
			r.t.Error("lost bytes count as a change that was left out")
		}
	})
}

func TestABackupDoesNotCountStoresThatAreGone(t *testing.T) {
	k := &backup.Kept{}
	k.Refs = []honeyant.ChunkRef{{Replicas: []honeyant.Replica{{Store: 1}, {Store: 2}, {Store: 3}}}}
	m := &honeyant.Map{Stores: []honeyant.Store{{ID: 1, State: honeyant.StoreActive, Capacity: 1}, {ID: 2, State: honeyant.StoreRemoved},
		{ID: 3, State: honeyant.StoreFailing}, {ID: 4, State: honeyant.StoreRemoved}}}
	if gone := goneHolders(k, m); gone != 2 {
		t.Errorf("%d are gone, want the removed and the missing one", gone)
	}
}

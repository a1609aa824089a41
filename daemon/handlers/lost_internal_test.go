package handlers

import (
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/storage/maintenance"
)

func TestOnlyFilesWithoutACopyAreLost(t *testing.T) {
	withRig(t, func(r *rig) {
		r.put("large", vfstest.Bytes(100_000, 1))
		r.put("small", []byte("lives in the metadata"))
		fc := &fsckCommands{state: r, tracker: r.tracker}
		if page, err := fc.listLost(r.ctx, api.LostRequest{}); err != nil || len(page.Files) != 0 {
			r.t.Errorf("with all stores: %+v, %v", page, err)
		}
		gone := *r.tracker.m
		gone.Stores = slices.Clone(gone.Stores)
		for i := range gone.Stores {
			gone.Stores[i].State = honeyant.StoreRemoved
		}
		r.tracker.m = &gone
		page, err := fc.listLost(r.ctx, api.LostRequest{})
		if want := []api.LostFile{{Path: "/large", SizeBytes: 100_000, LostBytes: 100_000}}; err != nil || !slices.Equal(page.Files, want) {
			r.t.Errorf("without any: %+v, %v", page, err)
		}
	})
}

func TestLossesAreNotCountedForEachPage(t *testing.T) {
	withRig(t, func(r *rig) {
		var c lossCount
		counts := 0
		page := func(between bool) {
			r.ok(c.get(r.tracker.m, between, func() (maintenance.Losses, error) {
				counts++
				time.Sleep(time.Minute)
				return maintenance.Losses{}, nil
			}))
			time.Sleep(time.Second)
		}
		for range 1000 {
			page(true)
		}
		if counts != 2 {
			r.t.Errorf("%d counts for 1,000 pages", counts)
		}
		page(false)
		gone := *r.tracker.m
		gone.Stores = slices.Clone(gone.Stores)
		gone.Stores[0].State, r.tracker.m = honeyant.StoreRemoved, &gone
		if page(true); counts != 4 {
			r.t.Errorf("the last page or the loss of a store was not counted anew: %d", counts)
		}
	})
}

package handlers

import (
	"context"
	"math"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
)

// dataCommands measure what the colony stores. They run on the leader.
type dataCommands struct {
	tracker     tracker
	leading     Leading
	trees       *treeReport
	facts       *factSource
	leaderTrash *leaderTrash
}

// measureData describes the colony's data for `honeyant plan`, on the leader.
func (dc *dataCommands) measureData(ctx context.Context, _ api.None) (d advice.Data, err error) {
	jobs, ok := dc.leading.Jobs()
	m := dc.tracker.Map()
	if !ok || m == nil {
		return d, errNewLeader("")
	}
	census, err := jobs.Census(ctx, m)
	if err != nil {
		return d, err
	}
	bin, err := dc.leaderTrash.bin().Status()
	if err != nil {
		return d, err
	}
	trees, err := dc.trees.list(ctx, m)
	if err != nil {
		return d, err
	}
	gb := func(bytes int64) float64 { return float64(bytes) / 1e9 }
	d = advice.Data{FilesGB: gb(census.Live), ColdGB: gb(census.Cold), TrashGB: gb(min(census.Live, int64(bin.Used.Bytes))), Compression: 1,
		Copies: trees[0].Asked, DiskCopies: int(math.Round(float64(census.Copies) / float64(max(1, census.OnMachines))))}
	var plain, stored int64
	for id, f := range dc.facts.gather(ctx, m) { // fresher than the map's sizes
		if d.Cache = d.Cache.Plus(f.Cache); f.Stored > 0 {
			plain, stored = plain+census.ByNode[id], stored+f.Stored
		}
	}
	if plain > stored {
		d.Compression = float64(plain) / float64(stored)
	}
	d.DiskGB = gb(census.Copies) / d.Compression
	return d, nil
}

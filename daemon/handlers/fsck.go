package handlers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/meta"
)

// fsckCommands check the colony, and give up what is lost. They run on the leader.
type fsckCommands struct {
	memoryCap    int64
	direct       meta.Doer // this node's own leader
	state        State
	tracker      tracker
	leading      Leading
	mounts       Mounts
	verify       func(context.Context) []string
	comparisons  *comparisons
	bucketReport *bucketReport
	losses       *losses
	counted      lossCount
}

// fsck checks the metadata in themselves on the leader's applied state, then against the stores.
func (fc *fsckCommands) fsck(ctx context.Context, _ api.None) (api.FsckReport, error) {
	s, err := jobsOf(fc.leading)
	if err != nil {
		return api.FsckReport{}, err
	}
	report := api.FsckReport{Faults: append([]string{}, fc.verify(ctx)...)}
	if report.Losses, err = fc.losses.count(ctx); len(report.Faults) > 0 {
		return report, nil // the rest would rely on a copy that may be the damaged one
	} else if err != nil {
		return report, err
	}
	job.Tell(ctx, "comparing the copies of the metadata", 0, 0)
	compared, err := fc.comparisons.now(ctx, api.None{})
	if err != nil {
		return report, err
	}
	report.Agreeing, report.Faults = compared.Agreeing, append(report.Faults, compared.Faults...)
	faults, err := fc.state.Check(ctx, fc.memoryCap/checkShare)
	if errors.Is(err, honeyant.NoSpace) { // what is lost must be told on a full disk too
		report.StoresSkipped, err = []string{noRoomToCheck}, nil
	}
	if err != nil {
		return report, err
	}
	for i, f := range faults {
		if i == maxFaults {
			report.Faults = append(report.Faults, fmt.Sprintf("... and %d more", len(faults)-maxFaults))
			break
		}
		report.Faults = append(report.Faults, f.String())
	}
	job.Tell(ctx, "comparing the stores", 0, 0)
	stock, err := s.Inventory(ctx)
	if err != nil {
		return report, err
	}
	report.Replicas, report.ReplicaBytes, report.Missing = stock.Replicas, stock.Bytes, stock.Missing+stock.Bad
	report.Unknown, report.Quarantined, report.StoresSkipped = stock.Unknown, stock.Quarantined, append(report.StoresSkipped, stock.Skipped...)
	if stock.Refused != "" {
		report.Faults = append(report.Faults, stock.Refused)
	}
	if err := fc.checkLosses(ctx, s, &report); err != nil {
		return report, err
	}
	if report.LostChunks > 0 {
		s.Recount() // so that status agrees
	}
	damaged, err := recentDamage(ctx, fc.state, fc.tracker.Map())
	if err != nil {
		return report, err
	}
	for _, id := range slices.Sorted(maps.Keys(damaged)) {
		report.DamagedStores = append(report.DamagedStores, id.String())
	}
	job.Tell(ctx, "reading the backups in buckets", 0, 0)
	broken, unreached := fc.bucketReport.faults(ctx)
	report.Faults, report.StoresSkipped = append(report.Faults, broken...), append(report.StoresSkipped, unreached...)
	if err := fc.checkPast(ctx, s, &report); err != nil {
		return report, err
	}
	counts, err := meta.Do(ctx, fc.direct, &meta.StatFS{Volume: honeyant.MainVolume})
	if err != nil {
		return report, err
	}
	report.Inodes, report.Chunks = counts.Inodes, counts.Chunks
	report.Waiting, _ = waitingFiles(s)
	report.OK = !report.Bad() && len(report.StoresSkipped) == 0 && len(report.Waiting) == 0
	return report, nil
}

// confirmIncarnation allows deleting unreferenced replicas that crashes, a promotion or a restore
// have left.
func (fc *fsckCommands) confirmIncarnation(ctx context.Context, _ api.None) (uint32, error) {
	s, err := jobsOf(fc.leading)
	if err != nil {
		return 0, err
	}
	return s.ConfirmIncarnation(ctx)
}

const noRoomToCheck = "the links between records of the metadata: the leader's disk lacks room to sort them; " +
	"free 50 bytes for each file there, and run fsck again"

// maxFaults is how many faults a report names; the rest is counted.
const maxFaults = 200

// checkShare is the part of the memory cap that fsck may take: what the pools leave is the heap's
// own (rule 37).
const checkShare = 4

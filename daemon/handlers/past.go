package handlers

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/maintenance"
	"github.com/honeyant/honeyant/storage/retention"
)

// past lists the kept recovery points.
func (bc *backupCommands) past(ctx context.Context, req retention.ListRequest) (s retention.Status, err error) {
	if s.Days, err = retention.Days(ctx, bc.direct); err != nil {
		return s, err
	}
	names, err := buckets.Load(ctx, bc.direct)
	if err != nil {
		return s, err
	}
	all, err := retention.Load(ctx, bc.direct)
	s.Points = []retention.PointStatus{}
	m := bc.tracker.Map()
	for _, place := range all.Places() {
		kind, name := farName(place, names)
		if bc.doubts(ctx, m, place, names) {
			continue
		}
		points := all.In(place).Thin(s.Days)
		var selectors map[uint32]retention.Selector
		if req.Selectors && place.Bucket != 0 { // the list of a bucket that fails has none
			selectors, _ = bc.bucketReport.buckets.Selectors(ctx, place.Bucket, points)
		}
		for _, p := range points {
			one := retention.PointStatus{Kind: kind, Name: name, Number: p.Number, Made: p.Made, Inodes: p.Inodes, Selector: selectors[p.Number]}
			if place.Bucket == 0 {
				one.At = p.Made
			}
			one.Flaw = flawOf(&p)
			switch {
			case p.Harm == retention.Unlabelled, m != nil && !p.Stands(m):
			case p.Whole():
				s.Points = append(s.Points, one)
			default:
				s.Partial = append(s.Partial, one)
			}
		}
	}
	newestFirst := func(a, b retention.PointStatus) int { return b.Made.Compare(a.Made) }
	slices.SortFunc(s.Points, newestFirst)
	slices.SortFunc(s.Partial, newestFirst)
	return s, err
}

func flawOf(p *retention.Point) string {
	switch {
	case p.Harm != retention.Unharmed:
		return "damaged"
	case p.Incomplete:
		return "incomplete"
	}
	return ""
}

// doubts reports whether a place may have been emptied, or changed by another copy of the colony.
func (bc *backupCommands) doubts(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, names buckets.Configs) bool {
	if c := names.Of(place.Bucket); c != nil {
		return !c.Guest() && bc.bucketReport.buckets.Doubt(ctx, bc.direct, c.Store) != nil
	}
	jobs, leads := bc.leading.Jobs()
	return leads && m != nil && jobs.Overtaken(ctx, m, place)
}

// checkPast adds the kept points that are found damaged to a report. Older damage is only counted.
func (fc *fsckCommands) checkPast(ctx context.Context, jobs *maintenance.Service, report *api.FsckReport) error {
	all, err := retention.Load(ctx, fc.direct)
	if err != nil {
		return err
	}
	names, err := buckets.Load(ctx, fc.direct)
	for _, place := range all.Places() {
		job.Tell(ctx, "checking the older recovery points", 0, 0)
		kind, name := farName(place, names)
		found, err := jobs.PastAuditor().Audit(ctx, place)
		report.PastDamaged += found.Damaged
		if err != nil {
			report.StoresSkipped = append(report.StoresSkipped, fmt.Sprintf("the past in %s %s: %s", kind, name, honeyant.Plain(err)))
		} else if found.New > 0 {
			report.Faults = append(report.Faults, fmt.Sprintf("%s %s has lost data that older recovery points need; honeyant backup keep lists the damaged ones", kind, name))
		}
	}
	return err
}

// keep sets for how many days they are kept.
func (bc *backupCommands) keep(ctx context.Context, req retention.Request) (none retention.Status, _ error) {
	if err := retention.Set(ctx, bc.direct, req.Days); err != nil {
		return none, err
	}
	bc.keepPoint()
	return bc.past(ctx, retention.ListRequest{Selectors: true})
}

func (bc *backupCommands) keepPoint() {
	if jobs, ok := bc.leading.Jobs(); ok { // a new leader keeps its first point anyway
		jobs.KeepPoint()
	}
}

// pointsEnd returns a warning if the removal of a machine would end recovery points. A drain moves
// only the present data, and the points from before it still name the machine's stores.
func pointsEnd(ctx context.Context, d meta.Doer, m *honeyant.Map, id honeyant.NodeID) string {
	needed, err := storesOfPoints(ctx, d, m)
	if err != nil {
		return fmt.Sprintf("It is not known whether recovery points need %s: %s", machineName(m, id), honeyant.Plain(err))
	}
	for _, s := range m.Stores {
		if s.Node == id && slices.Contains(needed, s.ID) {
			return fmt.Sprintf("Removing %s ends the recovery points that were made with its stores: "+
				"see `honeyant help far-copies#replace-a-far-machine`.", machineName(m, id))
		}
	}
	return ""
}

// storesOfPoints returns the stores that the kept points need, and the newest point of each place.
func storesOfPoints(ctx context.Context, d meta.Doer, m *honeyant.Map) (needed []honeyant.StoreID, _ error) {
	kept, err := retention.Load(ctx, d)
	if err != nil {
		return nil, err
	}
	for _, p := range kept {
		if p.Stands(m) {
			needed = append(needed, p.Stores...)
		}
	}
	list, err := backup.Summary(ctx, d)
	if err != nil {
		return nil, err
	}
	for _, place := range m.FarPlaces() {
		if p := list.PointAt(place); p != nil && p.Stands(m) {
			needed = append(needed, p.Stores...)
		}
	}
	return needed, nil
}

package commands

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/records/retention"
	"github.com/honeyant/honeyant/internal/util/feature"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/node/buckets"
)

// past lists the kept recovery points.
func (bc *backupCommands) past(ctx context.Context, _ admin.None) (s retention.Status, err error) {
	if err := meta.NeedLevel(bc.level(), feature.KeptPoints); err != nil {
		return s, err
	}
	if s.Days, err = retention.Days(ctx, bc.direct); err != nil {
		return s, err
	}
	names, err := buckets.Load(ctx, bc.direct)
	if err != nil {
		return s, err
	}
	all, err := retention.Load(ctx, bc.direct)
	s.Points = []retention.PointStatus{}
	for _, place := range all.Places() {
		kind, name := farName(place, names)
		for _, p := range all.In(place).Thin(s.Days) {
			s.Points = append(s.Points, retention.PointStatus{Kind: kind, Name: name, Number: p.Number, Made: p.Made, Inodes: p.Inodes})
		}
	}
	slices.SortFunc(s.Points, func(a, b retention.PointStatus) int { return b.Made.Compare(a.Made) })
	return s, err
}

// keep sets for how many days they are kept.
func (bc *backupCommands) keep(ctx context.Context, req retention.Request) (none retention.Status, _ error) {
	if err := meta.NeedLevel(bc.level(), feature.KeptPoints); err != nil {
		return none, err
	}
	if err := retention.Set(ctx, bc.direct, req.Days); err != nil {
		return none, err
	}
	bc.keepPoint()
	return bc.past(ctx, admin.None{})
}

func (bc *backupCommands) keepPoint() {
	if jobs, ok := bc.leading.Jobs(); ok { // a new leader keeps its first point anyway
		jobs.KeepPoint()
	}
}

package handlers

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// offSite tells what would outlive the near machines. Its work follows the number of policies.
func (h *healthReporter) offSite(ctx context.Context, p *picture) (*api.OffSiteStatus, error) {
	tree, settled, err := meta.PolicyTree(h.trees.state.View(), honeyant.MainVolume)
	if err != nil {
		return nil, err
	}
	s, err := h.trees.offSiteDirs(ctx, p.m, tree, settled)
	jobs, ok := h.leading.Jobs()
	if err != nil || !ok {
		return s, err
	}
	stands, err := h.standing(ctx, p)
	if err != nil {
		return s, err
	}
	list, err := backup.Summary(ctx, applied{h.trees.state})
	if err != nil {
		return s, nil // backupFacts reports it
	}
	sums, counted := jobs.Restorable(p.m, list, stands)
	if s.Counted = counted && p.spare.Counted; !s.Counted {
		return s, nil
	}
	s.PendingBytes, s.UncoveredBytes = sums.Pending, sums.Uncovered
	for place := range coveringPlaces(p.m, tree) {
		if !slices.Contains(stands, place) || !jobs.Current(list, place) {
			s.Behind = true
		}
	}
	for _, bytes := range sums.Far {
		s.CoveredBytes += bytes
	}
	for _, bytes := range sums.Buckets {
		s.CoveredBytes += bytes
	}
	s.Bytes = s.CoveredBytes + s.PendingBytes + s.UncoveredBytes
	return s, nil
}

// coveringPlaces returns the far places and near buckets in which a policy keeps all its data.
func coveringPlaces(m *honeyant.Map, tree []meta.PolicyDir) map[honeyant.FarPlace]bool {
	places := map[honeyant.FarPlace]bool{}
	for _, d := range tree {
		if d.Deleted || !maintenance.AsksOffSite(m, d.Policy) {
			continue
		}
		if !d.Policy.Far.IsZero() {
			places[d.Policy.Far] = true
		}
		for _, id := range append([]honeyant.StoreID{d.Policy.Bucket}, d.Policy.Pinned...) {
			if m.IsBucket(id) {
				places[honeyant.FarPlace{Bucket: id}] = true
			}
		}
	}
	return places
}

// standing returns the far places and near buckets that have metadata to restore from.
func (h *healthReporter) standing(ctx context.Context, p *picture) (places []honeyant.FarPlace, _ error) {
	names, err := buckets.Load(ctx, applied{h.trees.state})
	for _, place := range p.m.FarPlaces() {
		kind, name := farName(place, names)
		if slices.ContainsFunc(p.far, func(f api.FarStatus) bool {
			return f.Kind == kind && f.Name == name && (f.LagSeconds != nil || f.Lacks != "")
		}) {
			places = append(places, place)
		}
	}
	for _, c := range names {
		restores := slices.ContainsFunc(p.buckets, func(b api.BucketStatus) bool { return b.Name == c.Name && b.BackupAge != nil })
		if restores && !c.Guest() && p.m.FarPlaceOf(c.Store).IsZero() {
			places = append(places, honeyant.FarPlace{Bucket: c.Store})
		}
	}
	return places, err
}

// offSiteDirs names the directories where the cover begins, and those where it ends.
func (tr *treeReport) offSiteDirs(ctx context.Context, m *honeyant.Map, tree []meta.PolicyDir, settled bool) (*api.OffSiteStatus, error) {
	s := &api.OffSiteStatus{Applying: !settled, Covered: []string{}, Uncovered: []api.UncoveredDir{}}
	policies := map[honeyant.Ino]honeyant.Policy{}
	for _, d := range tree {
		policies[d.At] = d.Policy
	}
	for _, d := range tree {
		above, covered, root := policies[d.Above], maintenance.AsksOffSite(m, d.Policy), d.At <= honeyant.RootIno
		switch {
		case d.Deleted, !root && covered == maintenance.AsksOffSite(m, above):
			continue
		case covered && len(s.Covered) == maxNamedDirs:
			s.MoreCovered++
			continue
		case !covered && len(s.Uncovered) == maxNamedDirs:
			s.MoreUncovered++
			continue
		}
		at, err := tr.pathOf(ctx, d.At)
		if err != nil {
			return nil, err
		}
		if covered {
			s.Covered = append(s.Covered, at)
		} else {
			s.Uncovered = append(s.Uncovered, api.UncoveredDir{Path: at, Reason: whyUncovered(&d, above)})
		}
	}
	return s, nil
}

// whyUncovered says why a directory lacks the copy that the policy above it has.
func whyUncovered(d *meta.PolicyDir, above honeyant.Policy) string {
	named := d.Named.For(d.Policy)
	switch {
	case d.At <= honeyant.RootIno:
		return "it has no far= or bucket="
	case above.Far.IsZero() && above.Bucket == 0:
	case !above.Far.IsZero() && named&meta.NamesFar != 0:
		return "far=off"
	case above.Bucket != 0 && named&meta.NamesBucket != 0:
		return "bucket=off"
	case noBucket(d.Policy, above.Bucket) != "":
		return noBucket(d.Policy, above.Bucket)
	}
	return "it has a policy of its own"
}

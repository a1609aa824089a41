package buckets

// After a wipe, a bucket shows no backup, and its owner knows no time to ask for. This file lists
// the recovery points from the versions, each with the time that restores it. The list is no
// evidence: it has an intruder's points too, with the times at which the server got them.

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/retention"
)

// Versions outlast their points by weeks, so the list has the newest points, then the last of each
// hour, then the last of each day.
const (
	listedNewest = 24
	listedHourly = 2 * day
	listedShown  = 500 // the points that the colony still keeps are all listed, up to so many
	markersTried = 32
)

// Scan is Recover for a list of the backups. Without s.At, it finds those of a locked or wiped
// bucket in its versions, and sets Selectors. Such a Recovery must not be restored from.
func Scan(ctx context.Context, s Source) (*Recovery, error) {
	if !s.At.IsZero() {
		return Recover(ctx, s)
	}
	r := &Recovery{client: s.client().WithGaps(firstVersions)}
	locked, _, _ := r.client.ObjectLock(ctx)
	if !locked {
		present, err := Recover(ctx, s)
		if !errors.Is(err, errKeepsVersions) {
			r.Close()
			return present, err
		}
	}
	err := r.survey(ctx, s, locked)
	if err == nil {
		return r, nil
	}
	r.Close()
	if errors.Is(err, honeyant.Permission) || errors.Is(err, honeyant.Unsupported) { // it lists no versions
		return Recover(ctx, s)
	}
	return nil, describe(s.Location, err)
}

func (r *Recovery) survey(ctx context.Context, s Source, locked bool) error {
	job.Tell(ctx, "looking for the backups in the bucket's versions", 0, 0)
	markers, err := r.client.History(ctx, markerKey)
	if err != nil {
		return err
	}
	if err := r.unlockAny(ctx, s, markers); err != nil {
		return err
	}
	u, err := allUploads(ctx, r.client)
	if err != nil {
		return err
	}
	u.sawMarker(markers)
	listed := u.toList(locked)
	found, err := u.open(&backupStore{ctx: ctx, store: r.Objects()}, listed)
	if err != nil {
		return err
	}
	wiped := !slices.ContainsFunc(u.all, (*upload).kept)
	r.Selectors = map[*backup.Found]retention.Selector{}
	for i, f := range found {
		at, _ := u.index(f.Holds.Incarnation, f.Number)
		one := u.all[at]
		if !slices.Contains(listed, one) {
			continue
		}
		f.Kept = one.kept() || one.labelled && wiped
		r.Selectors[f] = u.selector(f.Holds.Incarnation, f.Number, basesOf(f, found[i+1:]), f.Made)
		r.Backups = append(r.Backups, f)
	}
	slices.SortStableFunc(r.Backups, func(a, b *backup.Found) int { return r.Selectors[b].At.Compare(r.Selectors[a].At) })
	return nil
}

// unlockAny takes the keys from the oldest marker that the recovery key opens.
func (r *Recovery) unlockAny(ctx context.Context, s Source, markers bucket.History) error {
	views := []bucket.Gaps{firstVersions}
	for _, v := range slices.Backward(markers) {
		if !v.Deleted && len(views) < markersTried {
			views = append(views, bucket.Gaps{{After: v.Modified}})
		}
	}
	var first error
	for _, view := range views {
		m, err := readMarker(ctx, r.client.WithGaps(view))
		if errors.Is(err, honeyant.NotExist) {
			err = errNoColony
		}
		if err == nil {
			r.marker = m
			err = r.unlock(s)
		}
		if err == nil || errors.Is(err, honeyant.Unavailable) {
			return err
		}
		if first == nil {
			first = err
		}
	}
	return first
}

// toList chooses among the kept points and the last backup of each incarnation. Where no point was
// ever kept, any backup will do. Without a lock, a restore prefers a kept point to a later one.
func (u *uploadLog) toList(locked bool) (listed []*upload) {
	anyKept := slices.ContainsFunc(u.all, func(one *upload) bool { return one.labelled })
	var points []*upload
	seen := map[uint32]bool{}
	for _, one := range slices.Backward(u.all) {
		if !one.finished() {
			continue
		}
		if one.labelled || !anyKept || locked && !seen[one.id.Incarnation()] {
			points = append(points, one)
		}
		seen[one.id.Incarnation()] = true
	}
	slices.SortStableFunc(points, func(a, b *upload) int { return b.ended().Compare(a.ended()) })
	for i, one := range points {
		period := day
		if points[0].ended().Sub(one.ended()) < listedHourly {
			period = time.Hour
		}
		shown := one.kept() && len(listed) < listedShown
		if i < listedNewest || shown || !one.ended().Truncate(period).Equal(points[i-1].ended().Truncate(period)) {
			listed = append(listed, one)
		}
	}
	return listed
}

// open reads the manifests of some backups and of their bases, and returns all these, newest first.
func (u *uploadLog) open(b *backupStore, wanted []*upload) ([]*backup.Found, error) {
	queue := slices.Clone(wanted)
	for i := 0; i < len(queue) && b.failure == nil; i++ {
		job.Tell(b.ctx, "reading the list of points", uint64(i), uint64(len(queue)))
		f := b.peek(queue[i].chunks[:1])
		if f == nil || f.Base == 0 {
			continue
		}
		if at, ok := u.index(f.Holds.Incarnation, f.Base); ok && !slices.Contains(queue, u.all[at]) {
			queue = append(queue, u.all[at])
		}
	}
	for _, one := range queue {
		b.chunks = append(b.chunks, one.chunks...)
	}
	found := backup.FindAll([]backup.Store{b})
	return found, b.failure
}

// basesOf returns the numbers of the backups that f builds on. older is newest first.
func basesOf(f *backup.Found, older []*backup.Found) (numbers []uint32) {
	next := f.Base
	for _, o := range older {
		if o.Number == next && o.Holds.Incarnation == f.Holds.Incarnation {
			numbers = append(numbers, next)
			next = o.Base
		}
	}
	return numbers
}

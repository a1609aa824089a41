package buckets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
)

const (
	gapProbe   = "probe-clock"
	gapPause   = 2 * time.Second // takes the server's clock past the end of a gap
	timeLayout = time.DateTime + " MST"
	listAdvice = "`honeyant backup find`, with the same --from and without --at, lists the times"

	// maxPromotions bounds the trust in a marker from a gap, which could use all incarnations up.
	maxPromotions = 1000
)

var errReadOnly = errors.New("the restore could not write " + markerKey + ", so this colony only reads there")

//lint:ignore ST1005 it begins a sentence of its own in a longer message
var errKeepsVersions = errors.New("The bucket keeps older versions")

// firstVersions is the view in which each key has its first upload, whenever that was.
var (
	endOfTime     = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	firstVersions = bucket.Gaps{{Trusted: endOfTime}}
)

// rewind reads the marker as it was at a time, or as it is if that is zero. The client then sees
// the bucket as the colony of that marker did. trusted is Source.TrustUntil.
func (r *Recovery) rewind(ctx context.Context, at, trusted time.Time) error {
	present := r.client.WithGaps(nil)
	later, markers, err := gapAfter(ctx, present, at)
	if err != nil {
		return err
	}
	if err := r.readMarkerBefore(ctx, later, markers); err != nil {
		return err
	}
	if later != nil && trusted.After(at) {
		later[0].Trusted = trusted.UTC()
	}
	if len(r.marker.Gaps) > 0 {
		if _, err := present.History(ctx, markerKey); errors.Is(err, honeyant.Unsupported) {
			r.marker.Gaps = nil // this is a copy of the bucket
		}
	}
	r.client = present.WithGaps(slices.Concat(r.marker.Gaps, later))
	if later == nil {
		return nil
	}
	if now, err := readMarker(ctx, present); err == nil && now.Incarnation-r.marker.Incarnation < maxPromotions {
		r.marker.Incarnation = now.Incarnation
	}
	return nil
}

// readMarkerBefore reads the marker from before a gap. If there is none, it takes the keys from the
// first one: a move or a renewal may have changed its date. A forged one can make the restore fail,
// but it cannot bring in a backup or data from the gap.
func (r *Recovery) readMarkerBefore(ctx context.Context, later bucket.Gaps, markers bucket.History) (err error) {
	if _, existed := markers.Current(later); existed || later == nil {
		r.marker, err = readMarker(ctx, r.client.WithGaps(later))
		return err
	}
	r.tooEarly = fmt.Errorf("it had no %s and no backup at that time, or those versions are gone; the oldest is of %s. %s",
		markerKey, markers[len(markers)-1].Modified.Format(timeLayout), listAdvice)
	m, err := readMarker(ctx, r.client.WithGaps(firstVersions))
	if objects.Damaged(err) {
		return r.tooEarly
	}
	m.Gaps = slices.DeleteFunc(m.Gaps, func(g bucket.Gap) bool { return g.Until.IsZero() || g.Until.After(later[0].After) })
	m.TakenBack = TakenBack{}
	r.marker = m
	return err
}

// mayBeLocked is true in doubt: trusting the present of a locked bucket would admit forged backups.
func mayBeLocked(ctx context.Context, client *bucket.Client) (bool, error) {
	locked, _, unknown := client.ObjectLock(ctx)
	if unknown == nil {
		return locked, nil
	}
	versioned, err := client.Versioned(ctx, markerKey)
	if errors.Is(err, honeyant.NotExist) {
		return true, nil
	}
	return versioned, err
}

// gapAfter returns an open gap and the versions of the marker, unless the bucket's versions tell no
// more than its present does.
func gapAfter(ctx context.Context, client *bucket.Client, at time.Time) (bucket.Gaps, bucket.History, error) {
	if at.IsZero() {
		return nil, nil, nil
	}
	locked, err := mayBeLocked(ctx, client)
	if err != nil {
		return nil, nil, err
	}
	h, err := client.History(ctx, markerKey)
	switch {
	case errors.Is(err, honeyant.Unsupported), err != nil && !locked:
		return nil, nil, nil
	case errors.Is(err, honeyant.Permission):
		return nil, nil, fmt.Errorf("%w; here --at needs s3:ListBucketVersions and s3:GetObjectVersion", bucket.Reason(err))
	case err != nil, len(h) == 0:
		return nil, nil, err
	}
	later := bucket.Gaps{{After: at.UTC()}}
	_, existed := h.Current(later)
	if locked || existed && later.Contain(h[0].Modified) {
		return later, h, nil
	}
	return nil, nil, nil
}

// adviseRewind adds the way back to the outcome of open, if that has found nothing to restore and
// the bucket keeps versions.
func (r *Recovery) adviseRewind(ctx context.Context, opened error) error {
	cause := opened
	if cause == nil && !slices.ContainsFunc(r.Backups, func(f *backup.Found) bool { return f.Missing == 0 }) {
		cause = errors.New("it shows no complete backup")
	}
	if cause == nil || errors.Is(cause, honeyant.Unavailable) {
		return opened
	}
	const advice = "%s. %w. If it was wiped or overwritten, add --at with a time before that. " + listAdvice
	text := honeyant.Plain(bucket.Reason(cause))
	if opened == nil {
		if locked, _, _ := r.client.ObjectLock(ctx); locked {
			return fmt.Errorf(advice, text, errKeepsVersions)
		}
	} else if h, _ := r.client.History(ctx, markerKey); len(h) > 1 {
		return fmt.Errorf(advice, text, errKeepsVersions)
	}
	return opened
}

// closeGap ends an open gap at the server's present time, so that the client sees what it writes.
func closeGap(ctx context.Context, client *bucket.Client) (*bucket.Client, error) {
	gaps := slices.Clone(client.Gaps())
	if len(gaps) == 0 || !gaps[len(gaps)-1].Until.IsZero() {
		return client, nil
	}
	present := client.WithGaps(nil)
	if _, err := present.Put(ctx, gapProbe, []byte("now")); err != nil {
		return nil, err
	}
	probe, err := present.Head(ctx, gapProbe)
	if err != nil {
		return nil, err
	}
	_ = present.Delete(ctx, gapProbe) // one that stays does no harm
	gaps[len(gaps)-1].Until = probe.Modified.UTC()
	return client.WithGaps(gaps), wait.For(ctx, gapPause)
}

// takeOver writes the marker, and returns the gaps of the restored colony. If the bucket refuses,
// it sets ReadOnly.
func (r *Recovery) takeOver(ctx context.Context) (bucket.Gaps, error) {
	if r.Trial {
		return r.client.Gaps(), nil
	}
	client, err := closeGap(ctx, r.client)
	if err == nil {
		r.marker.Gaps = client.Gaps()
		err = r.marker.write(ctx, client)
	}
	if errors.Is(err, honeyant.Permission) || errors.Is(err, honeyant.NoSpace) {
		r.ReadOnly = bucket.Reason(err)
		return r.client.Gaps(), nil
	}
	return r.marker.Gaps, describe(r.client.Location(), err)
}

// sameObjects reports whether two locations may be one bucket under two addresses.
func sameObjects(a, b bucket.Location) bool { return a.Bucket == b.Bucket && a.Prefix == b.Prefix }

// resume gives the client of an Add the gaps that the colony has at its location, all closed.
func (all Configs) resume(ctx context.Context, client *bucket.Client) (*bucket.Client, error) {
	c := all.find(func(c Config) bool { return len(c.Gaps) > 0 && sameObjects(c.Location, client.Location()) })
	if c == nil {
		return client, nil
	}
	if c.Location != client.Location() { // only the same bucket has a marker from before the gap
		_, err := readMarker(ctx, client.WithGaps(c.Gaps))
		if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Unsupported) {
			return client, nil
		}
	}
	return closeGap(ctx, client.WithGaps(c.Gaps))
}

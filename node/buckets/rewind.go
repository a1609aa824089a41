package buckets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/backup"
	"github.com/honeyant/honeyant/bucket"
	"github.com/honeyant/honeyant/internal/util/wait"
)

const (
	gapProbe   = "probe-clock"
	gapPause   = 2 * time.Second // takes the server's clock past the end of a gap
	timeLayout = time.DateTime + " MST"

	// maxPromotions bounds the trust in a marker from a gap, which could use all incarnations up.
	maxPromotions = 1000
)

var errReadOnly = errors.New("the restore could not write " + markerKey + ", so this colony only reads there")

// rewind reads the marker as it was at a time, or as it is if that is zero. The client then sees
// the bucket as the colony of that marker did.
func (r *Recovery) rewind(ctx context.Context, at time.Time) error {
	present := r.client.WithGaps(nil)
	later, err := gapAfter(ctx, present, at)
	if err != nil {
		return err
	}
	if r.marker, err = readMarker(ctx, present.WithGaps(later)); err != nil {
		return err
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

// gapAfter returns an open gap, unless the bucket's versions tell no more than its present does.
func gapAfter(ctx context.Context, client *bucket.Client, at time.Time) (bucket.Gaps, error) {
	if at.IsZero() {
		return nil, nil
	}
	locked, _, unknown := client.ObjectLock(ctx)
	if unknown != nil { // trusting the present of a locked bucket would admit forged backups
		versioned, err := client.Versioned(ctx, markerKey)
		if err != nil && !errors.Is(err, honeyant.NotExist) {
			return nil, err
		}
		locked = versioned || err != nil
	}
	h, err := client.History(ctx, markerKey)
	switch {
	case errors.Is(err, honeyant.Unsupported), err != nil && !locked:
		return nil, nil
	case errors.Is(err, honeyant.Permission):
		return nil, fmt.Errorf("%w; here --at needs s3:ListBucketVersions and s3:GetObjectVersion", bucket.Reason(err))
	case err != nil, len(h) == 0:
		return nil, err
	}
	later := bucket.Gaps{{After: at.UTC()}}
	_, existed := h.Current(later)
	if locked && !existed {
		return nil, fmt.Errorf("it had no %s at that time, or that version is gone; the oldest is of %s. Choose another time with --at, or the bucket that the colony used then",
			markerKey, h[len(h)-1].Modified.Format(timeLayout))
	}
	if locked || existed && later.Contain(h[0].Modified) {
		return later, nil
	}
	return nil, nil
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
	const advice = "%s. The bucket keeps older versions%s. If it was wiped or overwritten, add --at with a time before that"
	text := honeyant.Plain(bucket.Reason(cause))
	if opened == nil {
		if locked, _, _ := r.client.ObjectLock(ctx); locked {
			return fmt.Errorf(advice, text, "")
		}
	} else if h, _ := r.client.History(ctx, markerKey); len(h) > 1 {
		return fmt.Errorf(advice, text, ", and "+markerKey+" last changed at "+h[0].Modified.Format(timeLayout))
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

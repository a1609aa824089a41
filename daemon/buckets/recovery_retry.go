package buckets

// A wipe takes its time, so at the time that a person names, a bucket may hide parts of a point
// that is still whole in its versions. This file then looks at the bucket as it was when that point
// had just arrived. It restores only from earlier times, never from later ones: if later versions
// would help, it says so, and leaves that to the person.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
)

// attempt is the outcome of opening a bucket as it was at one time.
type attempt struct {
	*Recovery
	err error
}

func tryAt(ctx context.Context, client *bucket.Client, s Source, view time.Time) attempt {
	r := &Recovery{Trial: s.Trial, client: client}
	return attempt{r, r.openAt(ctx, s, view)}
}

// made returns the time of the backup that would be restored, or zero.
func (a attempt) made() (none time.Time) {
	f, err := a.Choose()
	if a.err != nil || err != nil {
		return none
	}
	return f.Made
}

// whole reports whether the best backup of that time can be restored.
func (a attempt) whole() bool {
	return a.err == nil && len(a.Backups) > 0 && a.Backups[0].Missing == 0
}

func (a attempt) unanswered() bool {
	return errors.Is(a.err, honeyant.Unavailable) || errors.Is(a.err, honeyant.Interrupted)
}

// openPast opens a bucket for a restore of s.At.
func openPast(ctx context.Context, client *bucket.Client, s Source) attempt {
	first := tryAt(ctx, client, s, s.At)
	if first.unanswered() || first.whole() && !s.AllowMissing || first.err == nil && !first.seesThePast() {
		return first
	}
	u, err := allUploads(ctx, client)
	if errors.Is(err, honeyant.Unavailable) && first.seesThePast() {
		first.err = err
	}
	if err != nil {
		return first
	}
	strict := s
	strict.AllowMissing = false
	best := first
	views := []time.Time{u.lastUpTo(s.At, (*upload).finished), u.lastUpTo(s.At, func(one *upload) bool { return one.labelled })}
	for _, view := range slices.Compact(views) {
		if view.IsZero() {
			continue
		}
		next := tryAt(ctx, client, strict, view)
		switch made := next.made(); {
		case next.unanswered():
			return next
		case made.IsZero(), made.Before(best.made()), made.Equal(best.made()) && !s.AllowMissing:
			continue
		case len(first.Backups) == 0 || !made.Before(first.Backups[0].Made):
			return next
		}
		next.PassedOver = cmp.Or(first.err, first.PassedOver, next.PassedOver)
		best = next
	}
	if best.whole() && best.PassedOver == nil {
		return best
	}
	return adviseTrust(ctx, client, strict, best)
}

// adviseTrust adds to an outcome that versions from after the trusted time hold a better point.
func adviseTrust(ctx context.Context, client *bucket.Client, s Source, a attempt) attempt {
	s.TrustUntil = endOfTime
	made := tryAt(ctx, client, s, s.At).made()
	if !made.After(a.made()) {
		return a
	}
	advice := fmt.Errorf("the recovery point of %s is whole, but the server dates some of its objects later. "+
		"That comes from a move to this bucket, from a server that changes the date when it renews a lock, or from an intruder. "+
		"Add --trust-until with the last time before any break-in, or now if there was none; see `honeyant help object-lock#later-dates`", made.Local().Format(timeLayout))
	if a.made().IsZero() {
		a.err = advice
	} else {
		a.PassedOver = advice
	}
	return a
}

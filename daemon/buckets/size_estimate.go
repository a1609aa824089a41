// A forecast must not take a first copy for a pace, and must not miss a file that is rewritten all
// the time. So it counts only the uploads by which the present files have not grown: each such byte
// has replaced another, which stays on the bill for a known time.

package buckets

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// BillingTerms say for how long a bucket bills what the colony has deleted.
type BillingTerms struct {
	Least   time.Duration // the provider's least storage time
	Locked  time.Duration // from an upload to its removal, if its lock is not renewed; 0: no lock
	Renewed time.Duration // from the deletion to the removal, if it was
}

// Estimate returns what the bucket holds now, and will hold at this pace. It is zero before the
// first listing.
func (r *SizeRecord) Estimate(now SizeSample, t BillingTerms) honeyant.BucketHoldings {
	l := &r.Listing
	if l.At.IsZero() {
		return honeyant.BucketHoldings{}
	}
	h := honeyant.BucketHoldings{Listed: l.At, VersionsUnknown: l.Blind}
	shown := max(l.Shown+max(0, now.Stored-l.Stored), now.Stored)
	h.Bytes = shown + l.Hidden
	if t.Locked > 0 || l.Hidden > 0 { // no upload has gone since
		h.Bytes = max(h.Bytes, l.Shown+l.Hidden+now.Uploaded-l.Uploaded)
	}
	h.HiddenBytes, h.BilledBytes = h.Bytes-shown, h.Bytes
	if t.Least > 0 {
		h.BilledBytes = max(h.Bytes, l.Old+uploadedBetween(r.BilledFrom(now, t), now))
	}
	life := max(t.Least, l.life(t))
	h.BilledDays = life.Hours() / 24
	h.ReplacedPerDay = max(bytesPerDay(r.Hours, replacedBetween), bytesPerDay(r.Days, replacedBetween))
	h.ExpectedBytes = max(h.BilledBytes, shown+int64(float64(h.ReplacedPerDay)*h.BilledDays))
	if h.ReplacedPerDay >= notableChurn {
		h.Churn = r.Churn
	}
	return h
}

// notableChurn is the replaced bytes a day from which the colony looks for their directory.
const notableChurn = 1e9

// life returns for how long locks keep a replaced byte, on average.
func (l *SizeListing) life(t BillingTerms) time.Duration {
	if t.Locked == 0 || l.Recent == 0 {
		return t.Locked
	}
	share := float64(l.Renewed) / float64(l.Recent)
	return t.Locked + time.Duration(share*float64(max(0, t.Renewed-t.Locked)))
}

// BilledFrom returns the mark since which each upload is billed, deleted or not: the last one
// before the least storage time, or else the first.
func (r *SizeRecord) BilledFrom(now SizeSample, t BillingTerms) SizeSample {
	from := now
	for i, m := range r.Days {
		if i == 0 || now.At.Sub(m.At) >= t.Least {
			from = m
		}
	}
	return from
}

func uploadedBetween(from, to SizeSample) int64 { return to.Uploaded - from.Uploaded }

// replacedBetween allows new files a hundredth more than their size, for encryption and metadata.
func replacedBetween(from, to SizeSample) int64 {
	grown := max(0, to.Stored-from.Stored)
	return max(0, uploadedBetween(from, to)-grown-grown/100)
}

// bytesPerDay returns the median pace between the last marks. A single interval may be a burst.
func bytesPerDay(marks []SizeSample, bytes func(from, to SizeSample) int64) int64 {
	marks = marks[max(0, len(marks)-paceMarks):]
	var paces []float64
	for i := 1; i < len(marks); i++ {
		paces = append(paces, float64(bytes(marks[i-1], marks[i]))*float64(day)/float64(marks[i].At.Sub(marks[i-1].At)))
	}
	if len(paces) < 2 {
		return 0
	}
	slices.Sort(paces)
	return int64(paces[(len(paces)-1)/2])
}

// Lasting returns the part of a month's usage that will go on: not that of a first copy, and of the
// downloads only those that read uploads back.
func (r *SizeRecord) Lasting(month honeyant.BucketUsage) honeyant.BucketUsage {
	all, again := bytesPerDay(r.Hours, uploadedBetween), bytesPerDay(r.Hours, replacedBetween)
	if all == 0 {
		return honeyant.BucketUsage{}
	}
	share := func(n int64) int64 { return int64(float64(n) * float64(again) / float64(all)) }
	return honeyant.BucketUsage{Writes: share(month.Writes), Reads: share(month.Reads), Downloaded: min(share(month.Downloaded), again*31)}
}

// This file records how much a bucket holds and will hold. The metadata knows only the present
// files, which can be a thousandth of the bill: the rest is the past, hidden versions, and deleted
// objects that a provider still charges for. So the size comes from a listing, and the forecast
// from the bytes that were really uploaded. The format is in doc/format/bucket.md.

package buckets

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const (
	paceMarks = 4   // give three intervals, whose median leaves one burst out
	mostDays  = 366 // of marks, so that they fit into a setting

	perPage  = 1000
	pageRest = 5 * time.Minute // for each page of a listing: 4 cents a month at Amazon
)

// SizeRecord is what the leader has seen of one bucket. Its times are the server's.
type SizeRecord struct {
	Listing SizeListing          `json:"listing,omitzero"`
	Hours   []SizeSample         `json:"hours,omitempty"` // oldest first
	Days    []SizeSample         `json:"days,omitempty"`
	Churn   honeyant.BucketChurn `json:"churn,omitzero"`
}

// SizeSample is two counters at one time.
type SizeSample struct {
	At       time.Time `json:"at"`
	Uploaded int64     `json:"up"`     // bytes, ever
	Stored   int64     `json:"stored"` // bytes of present files
}

// SizeListing is what one listing has found, in bytes.
type SizeListing struct {
	SizeSample       // before it began
	Entries    int64 `json:"entries"`
	Shown      int64 `json:"shown"`
	Hidden     int64 `json:"hidden,omitempty"`
	Old        int64 `json:"old,omitempty"`   // from before SizeRecord.BilledFrom
	Blind      bool  `json:"blind,omitempty"` // the key may not list versions

	Recent  int64 `json:"recent,omitempty"`  // hidden within the last day
	Renewed int64 `json:"renewed,omitempty"` // of Recent, about so many had lived to a renewal
}

func sizeSetting(id honeyant.StoreID) string { return "buckets.held." + id.String() }

// loadSize returns the record of a bucket. It is empty at first.
func loadSize(ctx context.Context, d meta.Doer, id honeyant.StoreID) (SizeRecord, error) {
	return setting.LoadJSON[SizeRecord](ctx, d, sizeSetting(id))
}

// UpdateSize changes the record of a bucket.
func UpdateSize(ctx context.Context, d meta.Doer, id honeyant.StoreID, change func(*SizeRecord)) error {
	return setting.UpdateJSON(ctx, d, sizeSetting(id), change)
}

// forgetSize removes the record of a bucket.
func forgetSize(ctx context.Context, d meta.Doer, id honeyant.StoreID) error {
	return setting.Update(ctx, d, sizeSetting(id), func([]byte) ([]byte, error) { return nil, nil })
}

// Note adds a mark if an hour or a day has passed. It keeps those that the terms need.
func (r *SizeRecord) Note(now SizeSample, t BillingTerms) {
	r.Hours = noteSample(r.Hours, now, time.Hour, paceMarks)
	r.Days = noteSample(r.Days, now, day, min(int(t.Least/day), mostDays)+paceMarks)
}

func noteSample(marks []SizeSample, now SizeSample, every time.Duration, most int) []SizeSample {
	marks = slices.DeleteFunc(marks, func(m SizeSample) bool { return m.inFutureOf(now) })
	if len(marks) == 0 || now.At.Sub(marks[len(marks)-1].At) >= every {
		marks = append(marks, now)
	}
	return marks[max(0, len(marks)-most):]
}

// inFutureOf reports whether a mark was made by a wrong clock, or with another ledger.
func (m SizeSample) inFutureOf(now SizeSample) bool {
	return m.At.Sub(now.At) > time.Hour || m.Uploaded > now.Uploaded
}

// ListingDue reports whether the bucket should be listed: daily, and sooner while it grows.
func (r *SizeRecord) ListingDue(now SizeSample) bool {
	l := &r.Listing
	age := now.At.Sub(l.At)
	if age >= day || l.inFutureOf(now) {
		return true
	}
	rest := max(time.Hour, time.Duration(l.Entries/perPage)*pageRest)
	return age >= rest && now.Uploaded-l.Uploaded > (l.Shown+l.Hidden)/100
}

// Package holdings tells how much a bucket holds and will hold. The metadata knows only the present
// files, which can be a thousandth of the bill: the rest is the past, hidden versions, and deleted
// objects that a provider still charges for. So the size comes from a listing, and the forecast
// from the bytes that were really uploaded. The format is in doc/format/bucket.md.
package holdings

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const (
	day = 24 * time.Hour

	paceMarks = 4   // give three intervals, whose median leaves one burst out
	mostDays  = 366 // of marks, so that they fit into a setting

	perPage  = 1000
	pageRest = 5 * time.Minute // for each page of a listing: 4 cents a month at Amazon
)

// Record is what the leader has seen of one bucket. Its times are the server's.
type Record struct {
	Listing Listing              `json:"listing,omitzero"`
	Hours   []Mark               `json:"hours,omitempty"` // oldest first
	Days    []Mark               `json:"days,omitempty"`
	Churn   honeyant.BucketChurn `json:"churn,omitzero"`
}

// Mark is two counters at one time.
type Mark struct {
	At       time.Time `json:"at"`
	Uploaded int64     `json:"up"`     // bytes, ever
	Stored   int64     `json:"stored"` // bytes of present files
}

// Listing is what one listing has found, in bytes.
type Listing struct {
	Mark          // before it began
	Entries int64 `json:"entries"`
	Shown   int64 `json:"shown"`
	Hidden  int64 `json:"hidden,omitempty"`
	Old     int64 `json:"old,omitempty"`   // from before Record.BilledFrom
	Blind   bool  `json:"blind,omitempty"` // the key may not list versions

	Recent  int64 `json:"recent,omitempty"`  // hidden within the last day
	Renewed int64 `json:"renewed,omitempty"` // of Recent, about so many had lived to a renewal
}

func settingName(id honeyant.StoreID) string { return "buckets.held." + id.String() }

// Load returns the record of a bucket. It is empty at first.
func Load(ctx context.Context, d meta.Doer, id honeyant.StoreID) (Record, error) {
	return setting.LoadJSON[Record](ctx, d, settingName(id))
}

// Update changes the record of a bucket.
func Update(ctx context.Context, d meta.Doer, id honeyant.StoreID, change func(*Record)) error {
	return setting.UpdateJSON(ctx, d, settingName(id), change)
}

// Forget removes it.
func Forget(ctx context.Context, d meta.Doer, id honeyant.StoreID) error {
	return setting.Update(ctx, d, settingName(id), func([]byte) ([]byte, error) { return nil, nil })
}

// Note adds a mark if an hour or a day has passed. It keeps those that the terms need.
func (r *Record) Note(now Mark, t Terms) {
	r.Hours = note(r.Hours, now, time.Hour, paceMarks)
	r.Days = note(r.Days, now, day, min(int(t.Least/day), mostDays)+paceMarks)
}

func note(marks []Mark, now Mark, every time.Duration, most int) []Mark {
	marks = slices.DeleteFunc(marks, func(m Mark) bool { return m.inFutureOf(now) })
	if len(marks) == 0 || now.At.Sub(marks[len(marks)-1].At) >= every {
		marks = append(marks, now)
	}
	return marks[max(0, len(marks)-most):]
}

// inFutureOf reports whether a mark was made by a wrong clock, or with another ledger.
func (m Mark) inFutureOf(now Mark) bool {
	return m.At.Sub(now.At) > time.Hour || m.Uploaded > now.Uploaded
}

// ListingDue reports whether the bucket should be listed: daily, and sooner while it grows.
func (r *Record) ListingDue(now Mark) bool {
	l := &r.Listing
	age := now.At.Sub(l.At)
	if age >= day || l.inFutureOf(now) {
		return true
	}
	rest := max(time.Hour, time.Duration(l.Entries/perPage)*pageRest)
	return age >= rest && now.Uploaded-l.Uploaded > (l.Shown+l.Hidden)/100
}

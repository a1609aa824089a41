// Package retention records the past of the far copies: for how many days it is kept, its recovery
// points, and the replicas that they need. The format is in doc/format/backup.md.
package retention

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

// The number of days.
const (
	Default = 7
	Max     = 365
)

const name = "retention"

type record struct {
	Days *int `json:"days,omitempty"`
}

// Days returns the number of days. 0 keeps only the newest recovery point.
func Days(ctx context.Context, d meta.Doer) (int, error) {
	r, err := setting.LoadJSON[record](ctx, d, name)
	if err != nil || r.Days == nil {
		return Default, err
	}
	return *r.Days, nil
}

// Set changes the number of days. Errors: Invalid.
func Set(ctx context.Context, d meta.Doer, days int) error {
	if days < 0 || days > Max {
		return honeyant.E("retention.Set", honeyant.Invalid, "", fmt.Errorf("give a number of days from 0 to %d", Max))
	}
	return setting.UpdateJSON(ctx, d, name, func(r *record) { r.Days = &days })
}

// Request changes the number of days.
type Request struct {
	Days int `json:"days"`
}

// Status is the answer of `backup keep`.
type Status struct {
	Days   int           `json:"days"`
	Points []PointStatus `json:"points"` // newest first
	// Partial lists the kept points that would not restore in full, newest first.
	Partial []PointStatus `json:"partial_points,omitempty"`
}

// PointStatus describes a kept point.
type PointStatus struct {
	Kind   string    `json:"kind"` // zone, bucket
	Name   string    `json:"name"`
	Number uint32    `json:"number"` // from the counter of the backups
	Made   time.Time `json:"made"`
	Inodes uint64    `json:"inodes"`
	Flaw   string    `json:"flaw,omitempty"` // of a partial one: incomplete, damaged

	Selector
}

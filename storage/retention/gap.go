package retention

// One file that cannot be copied must not cost all others their recovery point. So a point may be
// incomplete. Its gap is recorded before the point is listed, and also in the point itself. So no
// leader and no restore takes it for a complete one.

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const gapsName = "far_gaps"

// Gap says that the points of a place with numbers in [From, Last] are incomplete.
type Gap struct {
	Place honeyant.FarPlace `json:"place"`
	From  uint32            `json:"from"`
	Last  uint32            `json:"last"`
	Lacks string            `json:"lacks"` // what the last one lacks, for people

	// The point before them, if that is kept.
	Complete uint32        `json:"complete,omitempty"` // its number
	Made     time.Time     `json:"made,omitzero"`
	Scope    meta.FarScope `json:"scope,omitzero"`
}

// Advice tells whoever restores an incomplete point of the complete one.
func (g *Gap) Advice() string {
	if g.Complete == 0 {
		return "No complete one was kept beside it."
	}
	advice := "The last complete one may have an older version: --at " + g.Made.UTC().Format(time.RFC3339)
	if g.Place.Bucket != 0 { // a locked one shows a point only from the end of its upload
		advice += " (with Object Lock, the first time from then on that `honeyant backup find --from` lists)"
	}
	return advice
}

// GapOf returns the gap of a listed point, or nil if it is complete.
func GapOf(ctx context.Context, d meta.Doer, place honeyant.FarPlace, number uint32) (*Gap, error) {
	return findGap(ctx, d, func(g Gap) bool { return g.Place == place && g.From <= number && number <= g.Last })
}

// OwnGap returns the gap of the point whose metadata d reads, or nil if that is complete. last is
// the highest number that its list of backups has given out, and so its own.
func OwnGap(ctx context.Context, d meta.Doer, last uint32) (*Gap, error) {
	return findGap(ctx, d, func(g Gap) bool { return g.Last == last })
}

// HasOwnGap is OwnGap for what backup.Found.Gaps returns of the point with a number.
func HasOwnGap(value []byte, number uint32) bool {
	all, _ := setting.Decode[[]Gap](gapsName, value)
	return slices.ContainsFunc(all, func(g Gap) bool { return g.Last == number })
}

func findGap(ctx context.Context, d meta.Doer, match func(Gap) bool) (*Gap, error) {
	all, err := setting.LoadJSON[[]Gap](ctx, d, gapsName)
	if i := slices.IndexFunc(all, match); i >= 0 {
		return &all[i], nil
	}
	return nil, err
}

// SetGap replaces the gap of a place. nil removes it.
func SetGap(ctx context.Context, d meta.Doer, place honeyant.FarPlace, gap *Gap) error {
	return setting.Update(ctx, d, gapsName, func(old []byte) ([]byte, error) {
		all, err := setting.Decode[[]Gap](gapsName, old)
		all = slices.DeleteFunc(all, func(g Gap) bool { return g.Place == place })
		if gap != nil {
			all = append(all, *gap)
		}
		if err != nil || len(all) == 0 {
			return nil, err
		}
		return json.Marshal(all)
	})
}

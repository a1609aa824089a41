// Package doubted records the buckets that had lost their marker, and so perhaps all else. Nothing
// counts as restorable from such a bucket until it is audited and has a newer backup.
package doubted

import (
	"context"
	"crypto/rand"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const settingName = "buckets.doubted"

// Buckets has a mark for each doubted bucket. Each loss gets a new one.
type Buckets map[honeyant.StoreID]string

// Load reads the record.
func Load(ctx context.Context, d meta.Doer) (Buckets, error) {
	return setting.LoadJSON[Buckets](ctx, d, settingName)
}

// Add notes a loss.
func Add(ctx context.Context, d meta.Doer, id honeyant.StoreID) error {
	return setting.UpdateJSON(ctx, d, settingName, func(all *Buckets) {
		if *all == nil {
			*all = Buckets{}
		}
		(*all)[id] = rand.Text()
	})
}

// Clear ends the doubt, unless another loss has followed the one with this mark.
func Clear(ctx context.Context, d meta.Doer, id honeyant.StoreID, mark string) error {
	return setting.UpdateJSON(ctx, d, settingName, func(all *Buckets) {
		if (*all)[id] == mark {
			delete(*all, id)
		}
	})
}

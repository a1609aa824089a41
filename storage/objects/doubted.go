// This file records the buckets that had lost their marker, and so perhaps all else. Nothing
// counts as restorable from such a bucket until it is audited and has a newer backup.

package objects

import (
	"context"
	"crypto/rand"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const settingName = "buckets.doubted"

// DoubtedBuckets has a mark for each doubted bucket. Each loss gets a new one.
type DoubtedBuckets map[honeyant.StoreID]string

// LoadDoubted reads the record.
func LoadDoubted(ctx context.Context, d meta.Doer) (DoubtedBuckets, error) {
	return setting.LoadJSON[DoubtedBuckets](ctx, d, settingName)
}

// AddDoubted notes a loss.
func AddDoubted(ctx context.Context, d meta.Doer, id honeyant.StoreID) error {
	return setting.UpdateJSON(ctx, d, settingName, func(all *DoubtedBuckets) {
		if *all == nil {
			*all = DoubtedBuckets{}
		}
		(*all)[id] = rand.Text()
	})
}

// ClearDoubted ends the doubt, unless another loss has followed the one with this mark.
func ClearDoubted(ctx context.Context, d meta.Doer, id honeyant.StoreID, mark string) error {
	return setting.UpdateJSON(ctx, d, settingName, func(all *DoubtedBuckets) {
		if (*all)[id] == mark {
			delete(*all, id)
		}
	})
}

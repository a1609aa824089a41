package retention

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const originName = "restored_point"

// origin describes the backup from which the metadata was restored. Its catalog knows neither that
// backup nor the later ones in any far place or bucket, and a person may still want one of them.
type origin struct {
	Incarnation uint32             `json:"incarnation"`
	Stores      []honeyant.StoreID `json:"stores"`
}

// SetOrigin notes in restored metadata which stores may hold later backups and their data.
func SetOrigin(ctx context.Context, restored meta.Doer, incarnation uint32, stores []honeyant.StoreID) error {
	return setting.UpdateJSON(ctx, restored, originName, func(o *origin) { *o = origin{incarnation, stores} })
}

// ForgetOrigin notes that a person has accepted the restore.
func ForgetOrigin(ctx context.Context, d meta.Doer) error {
	return setting.Update(ctx, d, originName, func([]byte) ([]byte, error) { return nil, nil })
}

// Restored reports whether the metadata has an origin, so that no person has accepted its restore
// yet. It reports true if it cannot tell, and false for a nil catalog.
func (c *Catalog) Restored() bool {
	if c == nil {
		return false
	}
	raw, _, err := c.state.Get(meta.SettingKey(originName))
	return err != nil || len(raw) > 0
}

// Spares reports whether a replica must stay when the metadata lets it go. Besides what Needs
// names, that is all that the stores of the origin held. It then waits as an unknown replica.
func (c *Catalog) Spares(id honeyant.ChunkID, r honeyant.Replica) bool {
	if c == nil {
		return false
	}
	raw, _, err := c.state.Get(meta.SettingKey(originName))
	if err != nil {
		return true
	}
	o, err := setting.Decode[origin](originName, raw)
	return err != nil || id.Incarnation() <= o.Incarnation && slices.Contains(o.Stores, r.Store) || c.Needs(id, r)
}

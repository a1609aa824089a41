package buckets

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
)

var errDoubted = errors.New("it had lost " + markerKey + ", and is being checked and filled again")

// noteLostMarker records that a store's marker is gone, before a new one hides that.
func (t *Table) noteLostMarker(ctx context.Context, leader meta.Doer, client *bucket.Client, c *Config) error {
	if c.Store == 0 {
		return nil
	}
	if _, err := readMarker(ctx, client); !objects.Damaged(err) {
		return err
	}
	return objects.AddDoubted(ctx, leader, c.Store)
}

// Doubt returns why the backups that are listed for a bucket may not restore this colony, or nil.
// It sends the bucket no request.
func (t *Table) Doubt(ctx context.Context, d meta.Doer, id honeyant.StoreID) error {
	if err := t.entry(id).disowned.Load(); err != nil {
		return *err
	}
	all, err := objects.LoadDoubted(ctx, d)
	if err == nil && all[id] != "" {
		return errDoubted
	}
	return err
}

// Emptied reports whether a doubt is that the bucket's marker is gone or damaged.
func Emptied(doubt error) bool { return errors.Is(doubt, errNoMarker) }

package buckets

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

const (
	// spareFor is how long a person can still restore the other colony after taking its bucket.
	spareFor = 7 * 24 * time.Hour
	// numberGap leaves room for what the other colony uploads until it reads the new marker.
	numberGap = 100
	// No colony counts beyond maxNumber. An object that does must not use up the numbers.
	maxNumber = math.MaxInt32
)

// TakenBack records that the colony has taken a bucket from another copy of itself.
type TakenBack struct {
	Until  time.Time `json:"until"`  // nothing that the other copy may need is deleted before
	Number uint32    `json:"number"` // backups with a higher one are this colony's
}

// spares also covers what this colony knows as garbage: the two histories share their past.
func (b TakenBack) spares(n objects.Name) bool {
	own := n.ID.IsBackup() && backup.Number(n.ID) > b.Number
	return !own && time.Now().Before(b.Until)
}

// withSpared adds what a restore could choose of the other copy, while its data is spared: its kept
// points and its last backup.
func (b TakenBack) withSpared(found []*backup.Found, s *backupStore) []*backup.Found {
	if !time.Now().Before(b.Until) {
		return found
	}
	s.chunks = slices.DeleteFunc(s.chunks, func(c chunk.Info) bool { return backup.Number(c.ID) > b.Number })
	others := slices.DeleteFunc(backup.Find([]backup.Store{s}), func(f *backup.Found) bool {
		return f.Missing > 0 || f.Made.After(b.Until.Add(-spareFor))
	})
	sortByTime(others)
	for i, other := range others {
		if i > 0 && !other.Kept {
			continue
		}
		other.Kept = true
		found = slices.DeleteFunc(found, func(f *backup.Found) bool { return f.Number == other.Number && f.Digest == other.Digest })
		found = append(found, other)
	}
	return found
}

// takeBack prepares the metadata, the marker and the settings c for a bucket that changes hands.
func (t *Table) takeBack(ctx context.Context, leader meta.Doer, client *bucket.Client, before Configs, c *Config) error {
	if old := before.Of(c.Store); c.Owner == "" || old != nil && old.Owner == c.Owner {
		return nil
	}
	var highest uint32
	for o, err := range objects.New(client, objects.Options{}).List(ctx, objects.Backups) {
		if err != nil {
			return err
		}
		if number := backup.Number(o.ID); number <= maxNumber {
			highest = max(highest, number)
		}
	}
	c.TakenBack = TakenBack{Until: time.Now().Add(spareFor).UTC().Truncate(time.Second), Number: highest + numberGap}
	if err := backup.SkipNumbers(ctx, leader, c.TakenBack.Number); err != nil {
		return err
	}
	if err := t.announce(ctx, leader, c.Store, c.TakenBack.Number); err != nil {
		return err
	}
	m, err := readMarker(ctx, client)
	if err != nil {
		return err
	}
	m.TakenBack = c.TakenBack
	return m.write(ctx, client)
}

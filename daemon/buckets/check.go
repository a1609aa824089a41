package buckets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket"
)

// restorableTries bounds the checks of a bucket whose backups are replaced while they are read.
const restorableTries = 4

// Restorable checks that a bucket can restore the colony, by reading all that a restore reads.
// leader must be the local leader. Kinds: Unavailable if the bucket does not answer; any other
// error says what is wrong and what to do.
func (t *Table) Restorable(ctx context.Context, leader meta.Doer, id honeyant.StoreID) error {
	for try := 1; ; try++ {
		before, err := backup.Summary(ctx, leader)
		if err != nil {
			return err
		}
		err = t.Rehearse(ctx, leader, id, before.NewestIn(id), func(f *backup.Found) error { return f.Read(nil) })
		if after, _ := backup.Summary(ctx, leader); err == nil || after == nil || sameBackups(before, after) {
			return err
		}
		if try == restorableTries {
			return honeyant.E("buckets.Restorable", honeyant.Unavailable, "", errors.New("its backups were replaced while they were read; run honeyant backup verify"))
		}
	}
}

// Rehearse opens a bucket as a restore does, and passes the backup that it would take to read. That
// must not be older than want, which may be nil. The errors are those of Restorable.
func (t *Table) Rehearse(ctx context.Context, leader meta.Doer, id honeyant.StoreID, want *backup.Kept, read func(*backup.Found) error) error {
	conn, err := t.connect(ctx, t.entry(id))
	if err != nil {
		return err
	}
	if err := t.Owned(ctx, id); err != nil && !conn.config.Guest() {
		return conn.config.explain(err)
	}
	ca, err := cluster.LoadCA(ctx, leader)
	if err != nil {
		return err
	}
	key, err := ca.RecoveryKey()
	if err != nil {
		return err
	}
	return conn.tryRestore(ctx, key, want, read)
}

func sameBackups(a, b *backup.List) bool {
	return a.Last == b.Last && slices.EqualFunc(a.All(), b.All(), func(x, y backup.Kept) bool { return x.Number == y.Number })
}

// tryRestore reads the newest complete backup, which must not be older than want.
func (c *connection) tryRestore(ctx context.Context, key cluster.RecoveryKey, want *backup.Kept, read func(*backup.Found) error) error {
	r := &Recovery{client: c.client}
	s := Source{Key: key}
	if gaps := c.config.Gaps; len(gaps) > 0 && gaps[len(gaps)-1].Until.IsZero() {
		s.At, s.TrustUntil = gaps[len(gaps)-1].After, gaps[len(gaps)-1].Trusted // the present marker is not this colony's
	}
	if err := r.open(ctx, s); err != nil {
		return c.config.explain(err)
	}
	const again = "run honeyant backup now, and check that no lifecycle rule expires objects"
	i := slices.IndexFunc(r.Backups, func(b *backup.Found) bool { return b.Missing == 0 })
	if i < 0 {
		return errors.New("it holds no complete backup, so it cannot restore the colony; " + again)
	}
	found := r.Backups[i]
	if want != nil && found.Made.Before(want.Made) {
		return fmt.Errorf("it has lost its newest backup, so a restore would go back to %s; %s", found.Made.Format(time.DateTime+" MST"), again)
	}
	if err := read(found); errors.Is(err, honeyant.Unavailable) {
		return c.config.explain(err)
	} else if err != nil {
		return fmt.Errorf("its newest backup cannot be read (%s); %s", honeyant.Plain(err), again)
	}
	return nil
}

// explain adds the command that repairs the marker, or marks a bucket that does not answer.
func (c *Config) explain(err error) error {
	if cause := bucket.Reason(err); errors.Is(err, honeyant.Unavailable) || errors.Is(err, honeyant.Permission) {
		return honeyant.E("buckets.Restorable", honeyant.Unavailable, "", cause)
	}
	command := "honeyant store add " + c.Location.String()
	if c.Location.Endpoint != "" {
		command += " --endpoint " + c.Location.Endpoint
	}
	return fmt.Errorf("%s; to use it with this colony: %s", honeyant.Plain(bucket.Reason(err)), command)
}

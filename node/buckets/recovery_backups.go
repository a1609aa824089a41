package buckets

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/backup"
	"github.com/honeyant/honeyant/chunk"
	"github.com/honeyant/honeyant/internal/util/job"
	"github.com/honeyant/honeyant/replica/objects"
)

// findBackups sets Backups. It reads the manifests, and then the backups up to the first sound one.
func (r *Recovery) findBackups(ctx context.Context, store *objects.Store, at time.Time) (err error) {
	job.Tell(ctx, "looking for the backups in the bucket", 0, 0)
	b := &backupStore{ctx: ctx, store: store}
	for o, err := range store.List(ctx, objects.Backups) {
		if err != nil {
			return err
		}
		sum := honeyant.ChunkSum{Length: uint32(o.Length())}
		b.chunks = append(b.chunks, chunk.Info{ID: o.ID, Generation: o.Generation, Sum: sum, Suspect: !o.Whole})
		r.Incarnation = max(r.Incarnation, o.ID.Incarnation())
	}
	found := backup.Find([]backup.Store{b})
	found = r.marker.TakenBack.withSpared(found, b)
	if b.failure != nil {
		return b.failure // or an older backup would pass for the newest
	}
	sortByTime(found)
	if r.Backups, err = backup.AsOf(found, at); err != nil {
		return err
	}
	if !at.IsZero() && len(r.Backups) > 1 && !r.Backups[0].Kept && r.viewHasHoles(ctx) {
		r.Backups = append(r.Backups[1:], r.Backups[0])
	}
	tell := func(stage string, done, total uint64) { job.Tell(ctx, stage, done, total) }
	for _, f := range r.Backups {
		if f.Missing > 0 {
			continue
		}
		if f.Check(tell) == nil || b.failure != nil {
			break
		}
		f.Missing++ // a part is damaged
	}
	return b.failure
}

// sortByTime puts the newest first. Numbers do not tell that: a copy that has owned the bucket
// leaves backups of a higher incarnation behind.
func sortByTime(found []*backup.Found) {
	slices.SortStableFunc(found, func(a, b *backup.Found) int { return b.Made.Compare(a.Made) })
}

// viewHasHoles reports whether the client sees an earlier time of a bucket without a lock. Versions
// are deleted there, so what seems the newest backup may be left only as the base of later ones.
func (r *Recovery) viewHasHoles(ctx context.Context) bool {
	gaps := r.client.Gaps()
	if len(gaps) == 0 || !gaps[len(gaps)-1].Until.IsZero() {
		return false
	}
	locked, _, _ := r.client.ObjectLock(ctx)
	return !locked
}

// Choose returns the backup to restore: the first of Backups that is complete.
func (r *Recovery) Choose() (*backup.Found, error) {
	for _, f := range r.Backups {
		if f.Missing == 0 {
			return f, nil
		}
	}
	return nil, errors.New("the bucket holds no complete backup; `honeyant backup find --from` lists what is there")
}

// backupStore presents a bucket's backups as a backup.Store.
type backupStore struct {
	ctx     context.Context
	store   *objects.Store
	chunks  []chunk.Info
	failure error // of the first read that the bucket did not answer
}

func (b *backupStore) Bucket(n int) []chunk.Info {
	if n > 0 {
		return nil
	}
	return b.chunks
}

func (b *backupStore) ReadAt(id honeyant.ChunkID, gen honeyant.Generation, p []byte, off uint32) (int, error) {
	if err := b.store.ReadAt(b.ctx, objects.Name{ID: id, Generation: gen}, p, int(off)); err != nil {
		if !objects.Damaged(err) {
			b.failure = cmp.Or(b.failure, err)
		}
		return 0, err
	}
	return len(p), nil
}

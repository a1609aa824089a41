package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

// findBackups sets Backups. It reads the manifests, and then the backups up to the first sound one.
func (r *Recovery) findBackups(ctx context.Context, store *objects.Store, s Source) (err error) {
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
	if r.seesThePast() && s.TrustUntil.After(s.At) {
		b.endAt(s.At)
	}
	found := backup.Find([]backup.Store{b})
	found = r.marker.TakenBack.withSpared(found, b)
	if b.failure != nil {
		return b.failure // or an older backup would pass for the newest
	}
	sortByTime(found)
	if r.Backups, err = backup.AsOf(found, s.At); err != nil {
		return err
	}
	if !s.At.IsZero() && len(r.Backups) > 1 && !r.Backups[0].Kept && r.viewHasHoles(ctx) {
		r.Backups = append(r.Backups[1:], r.Backups[0])
	}
	return r.checkBackups(ctx, b, r.seesThePast() && !s.AllowMissing)
}

// checkBackups reads backups up to the first sound one, and marks the others as incomplete.
//
// The versions of a past time go one by one as their locks end, so a backup can outlast its file
// data. With withData, such a one gives way to the last kept point. Older points than that are for
// a person to choose: they may lose much more than the missing data.
func (r *Recovery) checkBackups(ctx context.Context, b *backupStore, withData bool) error {
	tell := func(stage string, done, total uint64) { job.Tell(ctx, stage, done, total) }
	var refusal error
	for _, f := range r.Backups {
		if f.Missing > 0 {
			continue
		}
		if refusal != nil && !f.Kept {
			f.Missing++ // it may be from before the bucket had any file data
			continue
		}
		damage := f.Check(tell)
		if b.failure != nil {
			return b.failure
		}
		if damage != nil {
			f.Missing++
			continue
		}
		if !withData {
			return nil
		}
		absent, err := r.countAbsent(ctx, f)
		if absent == 0 || err != nil {
			r.PassedOver = refusal
			return err
		}
		f.Missing++
		refusal = fmt.Errorf("the recovery point of %s lacks %d of its %d chunks of file data: the bucket did not show them at that time, or their locks have ended. "+
			"Choose another time with --at, or add --allow-missing to get what is left. %s", f.Made.Local().Format(timeLayout), absent, f.Holds.Chunks, listAdvice)
		if f.Kept {
			break
		}
	}
	return refusal
}

// sortByTime puts the newest first. Numbers do not tell that: a copy that has owned the bucket
// leaves backups of a higher incarnation behind.
func sortByTime(found []*backup.Found) {
	slices.SortStableFunc(found, func(a, b *backup.Found) int { return b.Made.Compare(a.Made) })
}

// seesThePast reports whether the client sees the bucket as it was at an earlier time.
func (r *Recovery) seesThePast() bool {
	gaps := r.client.Gaps()
	return len(gaps) > 0 && gaps[len(gaps)-1].Until.IsZero()
}

// viewHasHoles reports whether the client sees an earlier time of a bucket without a lock. Versions
// are deleted there, so what seems the newest backup may be left only as the base of later ones.
func (r *Recovery) viewHasHoles(ctx context.Context) bool {
	if !r.seesThePast() {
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

// peek reads one manifest, or returns nil.
func (b *backupStore) peek(manifest []chunk.Info) *backup.Found {
	one := &backupStore{ctx: b.ctx, store: b.store, chunks: manifest}
	found := backup.Find([]backup.Store{one})
	b.failure = cmp.Or(b.failure, one.failure)
	if len(found) == 0 {
		return nil
	}
	return found[0]
}

// endAt leaves out the backups that were made after a time. Their labels would tell which points
// were kept later on, not which were kept then.
func (b *backupStore) endAt(t time.Time) {
	var manifests []int
	for i, c := range b.chunks {
		if c.ID == backup.FirstChunk(c.ID.Incarnation(), backup.Number(c.ID)) {
			manifests = append(manifests, i)
		}
	}
	later := sort.Search(len(manifests), func(i int) bool {
		f := b.peek(b.chunks[manifests[i]:][:1])
		return f != nil && f.Made.After(t)
	})
	if 0 < later && later < len(manifests) { // if all are later, the refusal names the oldest
		b.chunks = b.chunks[:manifests[later]]
	}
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

package extract

import (
	"context"
	"encoding/binary"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/objects"
)

// Bucket is a bucket that was opened without its colony; buckets.Recovery implements it.
type Bucket interface {
	// Objects reads its chunks.
	Objects() *objects.Store
	// StoreIn returns which store it is in the metadata of one of its backups.
	StoreIn(context.Context, meta.Doer) (honeyant.StoreID, error)
}

// FromBucket returns a backup in a bucket as a point. Its chunks can be read once it is unpacked
// into s, and while ctx lasts.
func FromBucket(ctx context.Context, b Bucket, f *backup.Found, s *Scratch) *Point {
	r := &bucketReader{objects: b.Objects(), scratch: s}
	r.store = sync.OnceValues(func() (honeyant.StoreID, error) { return b.StoreIn(ctx, s) })
	r.listed = sync.OnceValue(func() error { return r.list(ctx) })
	return &Point{Head: Head{Made: f.Made, Bytes: f.Holds.Bytes}, Records: f.Read, Chunks: r.read}
}

type bucketReader struct {
	objects *objects.Store
	scratch *Scratch
	store   func() (honeyant.StoreID, error)
	listed  func() error
}

// read tries the object that the point names, and then those that were uploaded later, such as the
// replacement of a damaged one.
func (r *bucketReader) read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error {
	store, err := r.store()
	if err != nil {
		return err
	}
	var damage error = honeyant.NotExist
	for _, replica := range ref.Replicas {
		if replica.Store != store {
			continue
		}
		damage = r.objects.ReadAt(ctx, objects.Name{ID: ref.ID, Generation: replica.Generation}, p, int(off))
		if !objects.Damaged(damage) {
			return damage
		}
	}
	names, err := r.namesOf(ref.ID)
	if err != nil {
		return err
	}
	for _, name := range names {
		sum, err := r.objects.Verify(ctx, name)
		if err == nil && sum == ref.Sum {
			return r.objects.ReadAt(ctx, name, p, int(off))
		}
		if err != nil && !objects.Damaged(err) {
			return err
		}
	}
	return damage
}

// listKey begins the keys of a chunk's objects. No table of the metadata begins so.
func listKey(id honeyant.ChunkID) []byte { return append([]byte{0xff}, id[:]...) }

// list puts the names of all objects into the scratch database.
func (r *bucketReader) list(ctx context.Context) error {
	return r.scratch.fill(func(put func(key, value []byte) error) error {
		for o, err := range r.objects.List(ctx, objects.Chunks) {
			if err == nil && o.Whole {
				err = put(binary.BigEndian.AppendUint64(listKey(o.ID), uint64(o.Generation)), []byte{})
			}
			if err != nil {
				return err
			}
		}
		return nil
	}, func(uint64) {})
}

func (r *bucketReader) namesOf(id honeyant.ChunkID) (names []objects.Name, _ error) {
	if err := r.listed(); err != nil {
		return nil, err
	}
	prefix := listKey(id)
	err := r.scratch.db.Scan(prefix, kv.PrefixEnd(prefix), func(key, _ []byte) bool {
		generation := binary.BigEndian.Uint64(key[len(prefix):])
		names = append(names, objects.Name{ID: id, Generation: honeyant.Generation(generation)})
		return true
	})
	return names, err
}

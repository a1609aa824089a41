// This file finds the directory whose replaced data fills a bucket. No record leads from a
// chunk to its files, and a dead chunk has none. So a search first notes the chunks of files that
// have changed lately, and then watches which of them die. One that only grows is never blamed.

package buckets

import (
	"context"
	"errors"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	lately      = 25 * time.Hour // includes a nightly job
	mostSamples = 1 << 15
	walkStep    = 200  // names between two rests
	longestPath = 1024 // bytes; a deeper directory counts for one above it

	firstLook = 2 * time.Minute // and then after twice the time, each
	often     = 10 * time.Minute
	giveUp    = 8 * 24 * time.Hour // what is replaced may wait in the trash
)

// churnSearch is one search. It belongs to one goroutine.
type churnSearch struct {
	samples []sample
	weight  int64 // each stands for so many
	began   time.Time
	wait    time.Duration // from began to the next look
	died    map[source]int64
}

// source is a directory, and the key of its policy that names the bucket.
type source struct{ dir, key string }

type sample struct {
	source
	chunk honeyant.ChunkID
	bytes int64
}

// beginChurnSearch walks the tree, and calls rest in between.
func beginChurnSearch(ctx context.Context, state kv.Reader, bucket honeyant.StoreID, rest func(context.Context) error) (*churnSearch, error) {
	s := &churnSearch{weight: 1, wait: firstLook, died: map[source]int64{}}
	since := time.Now().Add(-lately)
	w := meta.Walk{Volume: honeyant.MainVolume, Top: honeyant.RootIno}
	w.Skip = func(i *record.Inode) bool {
		return i.Attr.Ino.InSnapshot() || !i.Attr.IsDir() && i.Attr.Ctime.Std().Before(since)
	}
	w.File = func(f *meta.WalkedFile) bool {
		dir := path.Dir(f.Path())
		for len(dir) > longestPath {
			dir = path.Dir(dir)
		}
		f.Extents(func(c *meta.ChunkInfo, length uint32) {
			if key := keyFor(c.Policy, bucket); key != "" {
				s.add(sample{source{dir, key}, c.ID, int64(length)})
			}
		})
		return true
	}
	for after := []byte(nil); ; {
		var err error
		after, err = w.Run(state, after, walkStep)
		if err != nil || len(after) == 0 {
			s.began = time.Now()
			return s, err
		}
		if err := rest(ctx); err != nil {
			return nil, err
		}
	}
}

// keyFor returns the key by which a policy sends data to a bucket, or nothing.
func keyFor(p honeyant.Policy, bucket honeyant.StoreID) string {
	switch {
	case slices.Contains(p.Pinned, bucket):
		return "placement"
	case p.Bucket == bucket:
		return "bucket"
	case p.Far.Bucket == bucket:
		return "far"
	case p.Tier == bucket:
		return "tier"
	}
	return ""
}

// add keeps a uniform sample of a bounded size.
func (s *churnSearch) add(one sample) {
	if rand.Int64N(s.weight) == 0 {
		s.samples = append(s.samples, one)
	}
	if len(s.samples) > mostSamples {
		s.samples = slices.DeleteFunc(s.samples, func(sample) bool { return rand.IntN(2) == 0 })
		s.weight *= 2
	}
}

// Look counts what has died, if that is due. The search is done once that explains a good part of
// the bytes that are replaced each day, or has lasted too long; then the result may be zero.
func (s *churnSearch) Look(ctx context.Context, d meta.Doer, perDay int64) (found honeyant.BucketChurn, done bool, _ error) {
	passed := time.Since(s.began)
	if passed < s.wait {
		return found, false, nil
	}
	if err := s.countDead(ctx, d); err != nil {
		return found, false, err
	}
	s.wait = 2 * passed
	var total int64
	for _, bytes := range s.died {
		total += bytes
	}
	if explained := float64(total) * 24 / passed.Hours(); total == 0 || explained < float64(perDay)/4 {
		return found, passed > giveUp || len(s.samples) == 0, nil
	}
	most := s.culprit(total)
	return honeyant.BucketChurn{Path: most.dir, Policy: most.key, Often: passed < often}, true, nil
}

func (s *churnSearch) countDead(ctx context.Context, d meta.Doer) (failure error) {
	s.samples = slices.DeleteFunc(s.samples, func(one sample) bool {
		if failure != nil {
			return false
		}
		r, err := meta.Do(ctx, d, &meta.GetChunk{Volume: honeyant.MainVolume, Chunk: one.chunk})
		if err != nil && !errors.Is(err, honeyant.NotExist) {
			failure = err
			return false
		}
		dead := err != nil || r.Dead
		if dead {
			s.died[one.source] += one.bytes * s.weight
		}
		return dead
	})
	return failure
}

// culprit returns the deepest directory below which more than half has died, or else the one with
// the most.
func (s *churnSearch) culprit(total int64) (most source) {
	below := map[source]int64{}
	for at, bytes := range s.died {
		for ; at.dir != "/"; at.dir = path.Dir(at.dir) {
			below[at] += bytes
		}
		below[at] += bytes
	}
	rank := func(at source) []int64 {
		return []int64{min(below[at], total/2+1), int64(len(strings.TrimSuffix(at.dir, "/")))}
	}
	for at := range below {
		if most.dir == "" || slices.Compare(rank(at), rank(most)) > 0 {
			most = at
		}
	}
	return most
}

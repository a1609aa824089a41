package maintenance

import (
	"context"
	"maps"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta/setting"
)

const releasedSetting = "buckets.released"

// objectCounts is a number of objects for each bucket.
type objectCounts map[honeyant.StoreID]uint64

// releasedObjects counts the objects that the metadata has let go and that are still in their
// buckets. Only this leader knows their names. The count outlives it, so the next one does not
// take that much garbage for a sign of lost metadata. The zero value is ready, and safe for
// concurrent use.
type releasedObjects struct {
	mu     syncx.Mutex  // guards the rest; held while the setting is read or written
	now    objectCounts // nil until loaded. A bucket is counted from its first audit on
	stored objectCounts // in the setting
	marked objectCounts // released since the bucket's audit began
}

// ahead is what is stored for a count, so that few releases cost a commit.
func ahead(count uint64) uint64 { return count + count/16 + 16 }

func (r *releasedObjects) load(ctx context.Context, s *Service) error {
	if r.now != nil {
		return nil
	}
	stored, err := setting.LoadJSON[objectCounts](ctx, s.o.Meta, releasedSetting)
	if err != nil {
		return err
	}
	r.now, r.stored, r.marked = objectCounts{}, stored, objectCounts{}
	maps.Copy(r.now, stored)
	return nil
}

// save writes the counts if that of a bucket is too low in the setting, or much too high.
func (r *releasedObjects) save(ctx context.Context, s *Service, store honeyant.StoreID) error {
	stored, found := r.stored[store]
	if count := r.now[store]; found && count <= stored && stored <= ahead(ahead(count)) {
		return nil
	}
	next := objectCounts{}
	maps.Copy(next, r.stored)
	next[store] = ahead(r.now[store])
	err := setting.UpdateJSON(ctx, s.o.Meta, releasedSetting, func(all *objectCounts) { *all = next })
	if err == nil {
		r.stored = next
	}
	return err
}

// add counts an object before the metadata lets it go, or with -1 after its deletion. A failure
// stops neither: the next call makes up for it, and a low count at worst asks a person.
func (r *releasedObjects) add(ctx context.Context, s *Service, store honeyant.StoreID, n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.load(ctx, s)
	if r.marked != nil && n > 0 {
		r.marked[store] += uint64(n)
	}
	if count, counted := r.now[store]; counted {
		r.now[store] = uint64(max(0, int64(count)+n))
		err = r.save(ctx, s, store)
	}
	if err != nil {
		s.o.Log.Debug("cannot count the garbage of a bucket", "store", store, "error", err)
	}
}

// mark notes that an audit begins. Its listing may miss what is released from now on.
func (r *releasedObjects) mark(store honeyant.StoreID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.marked, store)
}

func (r *releasedObjects) count(ctx context.Context, s *Service, store honeyant.StoreID) (count uint64, counted bool, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.load(ctx, s)
	count, counted = r.now[store]
	return count, counted, err
}

// correct brings a count within the bounds that an audit has found.
func (r *releasedObjects) correct(ctx context.Context, s *Service, store honeyant.StoreID, least, most uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.load(ctx, s); err != nil {
		return err
	}
	most += r.marked[store]
	count, counted := r.now[store]
	if !counted {
		count = most
	}
	r.now[store] = min(max(count, least), most)
	return r.save(ctx, s, store)
}

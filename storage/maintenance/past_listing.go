package maintenance

// A request for each object of the past would cost a thousand times a listing. So the audit lists
// the bucket beside the catalog, and asks only about what it has not seen. A listing can clear a
// replica, but never condemns one.

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

// pastListing tells which replicas are in a bucket. For a zone it is nil.
type pastListing struct {
	chunks, backups objectCursor
	packs           func() (*objects.PackSet, error)
}

func (pa *PastAuditor) listPast(ctx context.Context, place honeyant.FarPlace) (*pastListing, error) {
	if place.Bucket == 0 {
		return nil, nil
	}
	if err := pa.s.o.Buckets.Failure(place.Bucket); err != nil {
		return nil, err
	}
	store, err := pa.s.o.Buckets.Open(ctx, place.Bucket)
	if err != nil {
		return nil, err
	}
	l := &pastListing{packs: sync.OnceValues(func() (*objects.PackSet, error) { return store.WholePacks(ctx) })}
	l.chunks.next, l.chunks.stop = iter.Pull2(store.List(ctx, objects.Chunks))
	l.backups.next, l.backups.stop = iter.Pull2(store.List(ctx, objects.Backups))
	return l, nil
}

func (l *pastListing) close() {
	if l != nil {
		l.chunks.stop()
		l.backups.stop()
	}
}

// has reports whether a replica is known to be in its store. IDs must not fall from call to call.
func (l *pastListing) has(n *pastNeed) (bool, error) {
	name := objects.Name{ID: n.ID, Generation: n.Replica.Generation}
	switch {
	case l == nil: // the inventory looks for those of live chunks
		return sound(n.live, n.Replica), nil
	case n.ID.IsBackup():
		return l.backups.has(name)
	case !name.Packed():
		return l.chunks.has(name)
	}
	packs, err := l.packs()
	return err == nil && packs.Has(name), err
}

// objectCursor is a position in a listing.
type objectCursor struct {
	next func() (objects.Listed, error, bool)
	stop func()

	ahead []objects.Listed // those of the ID that was last sought, and one more
	ended bool
}

func (c *objectCursor) has(n objects.Name) (bool, error) {
	order := func(o objects.Listed) int { return bytes.Compare(o.ID[:], n.ID[:]) }
	c.ahead = slices.DeleteFunc(c.ahead, func(o objects.Listed) bool { return order(o) < 0 })
	for !c.ended && (len(c.ahead) == 0 || order(c.ahead[len(c.ahead)-1]) == 0) {
		o, err, more := c.next()
		if err != nil {
			return false, err
		}
		c.ended = !more
		if more && order(o) >= 0 {
			c.ahead = append(c.ahead, o)
		}
	}
	return slices.ContainsFunc(c.ahead, func(o objects.Listed) bool { return o.Name == n && o.Whole }), nil
}

// prober is a Chunks that can find a replica without reading it.
type prober interface {
	Stat(context.Context, honeyant.StoreID, honeyant.ChunkID, honeyant.Generation) (chunk.Info, error)
	CheckObject(context.Context, honeyant.ChunkID, honeyant.Replica) error
}

// probe asks a store for a replica, and has it read if that is wanted.
func (pa *PastAuditor) probe(ctx context.Context, id honeyant.ChunkID, r honeyant.Replica, read bool) (err error) {
	ctx, cancel := pa.s.step(ctx)
	defer cancel()
	m := pa.s.o.Map()
	stores, can := pa.s.o.Chunks.(prober)
	switch {
	case m == nil || !m.IsBucket(r.Store) && !m.StoreUp(r.Store):
		err = honeyant.E("maintenance.probe", honeyant.Unavailable, r.Store.String(), nil)
	case read || !can:
		_, err = pa.s.o.Chunks.Verify(ctx, r.Store, id, r.Generation)
	case m.IsBucket(r.Store):
		err = stores.CheckObject(ctx, id, r)
	default:
		_, err = stores.Stat(ctx, r.Store, id, r.Generation)
	}
	return err
}

package drill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/storage/objects"
)

// secondTry is how long a store that has not answered is given before it counts as silent.
const secondTry = 2 * time.Second

var errSilent = errors.New("the store does not answer")

// silence lists the stores that are not asked again. It is safe for concurrent use.
type silence struct{ stores sync.Map }

func (s *silence) add(id honeyant.StoreID) { s.stores.Store(id, true) }

func (s *silence) has(id honeyant.StoreID) bool {
	_, silent := s.stores.Load(id)
	return silent
}

func (s *silence) names(m *honeyant.Map) (names []string) {
	for _, st := range m.Stores {
		switch {
		case !s.has(st.ID):
		case st.IsBucket():
			names = append(names, "bucket "+st.ID.String())
		default:
			names = append(names, fmt.Sprintf("%s on %s", st.ID, st.Node))
		}
	}
	return names
}

// ask sends a request to a store. Any error but errSilent says that the store lacks a sound copy.
func (c *check) ask(ctx context.Context, id honeyant.StoreID, request func() error) error {
	for try := 0; !c.silent.has(id); try++ {
		if m := c.Map(); m == nil || !m.IsBucket(id) && !m.StoreUp(id) {
			break
		}
		err := request()
		if err == nil || objects.Damaged(err) || honeyant.KindOf(err) == honeyant.Stale {
			return err
		}
		if try > 0 || wait.For(ctx, secondTry) != nil {
			break
		}
	}
	c.silent.add(id)
	return errSilent
}

// listing goes through the objects of a bucket side by side with the chunks. That takes one request
// for a thousand.
type listing struct {
	next func() (objects.Listed, error, bool)
	stop func()
	at   objects.Listed
	more bool

	packs *objects.PackSet // nil until a member is sought
}

// listings are those of one check, each begun when it is first needed.
type listings map[honeyant.StoreID]*listing

func (all listings) close() {
	for _, l := range all {
		l.stop()
	}
}

// whole returns the objects of a chunk that have the right size. IDs must ascend from call to call.
func (c *check) whole(ctx context.Context, all listings, store honeyant.StoreID, id honeyant.ChunkID) (found []honeyant.Replica) {
	l := all[store]
	if l == nil {
		l = &listing{stop: func() {}}
		all[store] = l
		s, err := c.Buckets.Open(ctx, store)
		if err != nil {
			c.silent.add(store)
			return nil
		}
		l.next, l.stop = iter.Pull2(s.List(ctx, objects.Chunks))
		l.more = true
	}
	for l.more && bytes.Compare(l.at.ID[:], id[:]) <= 0 {
		if l.at.ID == id && l.at.Whole {
			found = append(found, honeyant.Replica{Store: store, Generation: l.at.Generation})
		}
		var err error
		if l.at, err, l.more = l.next(); err != nil { // or each of the other objects would cost a request
			l.more = false
			c.silent.add(store)
		}
	}
	return found
}

// inWholePack reports whether a replica is a member of a pack that has the right size. Call whole
// first.
func (c *check) inWholePack(ctx context.Context, all listings, id honeyant.ChunkID, r honeyant.Replica) bool {
	l, n := all[r.Store], objects.Name{ID: id, Generation: r.Generation}
	if !n.Packed() || c.silent.has(r.Store) {
		return false
	}
	if l.packs == nil {
		s, err := c.Buckets.Open(ctx, r.Store)
		if err == nil {
			l.packs, err = s.WholePacks(ctx)
		}
		if err != nil {
			c.silent.add(r.Store)
			return false
		}
	}
	return l.packs.Has(n)
}

// probe confirms that a replica is in its store, and reads it if that is wanted.
func (c *check) probe(ctx context.Context, s *sought, r honeyant.Replica, inBucket bool) error {
	if !s.read && slices.Contains(s.listed, r) {
		return nil
	}
	return c.ask(ctx, r.Store, func() (err error) {
		sum := s.then.Sum
		switch {
		case s.read:
			sum, err = c.Chunks.Verify(ctx, r.Store, s.then.ID, r.Generation)
		case inBucket: // it may be newer than the listing, or wait in a bucket that is being left
			err = c.Chunks.CheckObject(ctx, s.then.ID, r)
		default:
			info, failed := c.Chunks.Stat(ctx, r.Store, s.then.ID, r.Generation)
			sum, err = info.Sum, failed
		}
		if err == nil && sum != s.then.Sum {
			return honeyant.Corrupt
		}
		return err
	})
}

package objects

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
)

const (
	usualMembers  = 200     // the first request for an index has room for so many
	cachedEntries = 1 << 14 // of indexes, for each bucket; 24 bytes each
	cachedIndexes = 1 << 10
	maxPackSet    = 1 << 18 // 8 bytes each
)

// indexCache holds the indexes that were read or written last.
type indexCache struct {
	mu      sync.Mutex
	of      map[Name]*index
	order   []Name // oldest first
	entries int
}

func (c *indexCache) get(pack Name) *index {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of[pack]
}

func (c *indexCache) put(pack Name, x *index) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of[pack] != nil {
		return
	}
	c.of[pack] = x
	c.order = append(c.order, pack)
	c.entries += len(x.entries)
	for c.entries > cachedEntries || len(c.order) > cachedIndexes {
		c.entries -= len(c.of[c.order[0]].entries)
		delete(c.of, c.order[0])
		c.order = c.order[1:]
	}
}

// index returns the index of a pack, from the cache if it is there.
func (s *Store) index(ctx context.Context, pack Name) (*index, error) {
	if x := s.indexes.get(pack); x != nil {
		return x, nil
	}
	return s.readIndex(ctx, pack)
}

func (s *Store) readIndex(ctx context.Context, pack Name) (*index, error) {
	size := indexSize(usualMembers)
	for range 1 + downloads {
		head := make([]byte, size)
		got, err := s.client.ReadAt(ctx, pack.Key(), "", head, 0)
		if err != nil {
			return nil, s.failure(err)
		}
		if x := s.decodeIndex(pack, head[:got]); x != nil {
			s.indexes.put(pack, x)
			return x, nil
		}
		size = indexSize(PackMembers)
	}
	return nil, honeyant.E("objects.Read", honeyant.Corrupt, pack.Key(), errors.New("its index is damaged or cut off"))
}

// locate returns where in its object a chunk is, and the size of that object.
func (s *Store) locate(ctx context.Context, n Name) (e entry, size int, err error) {
	if !n.Packed() {
		return entry{id: n.ID, length: uint32(n.Length())}, s.size(n), nil
	}
	x, err := s.index(ctx, n.Object())
	if err != nil {
		return e, 0, err
	}
	i := slices.IndexFunc(x.entries, func(e entry) bool { return e.id == n.ID })
	if i < 0 {
		return e, 0, honeyant.E("objects.Read", honeyant.NotExist, n.Key(), errors.New("it does not hold chunk "+n.ID.String()))
	}
	return x.entries[i], x.size, nil
}

// Members returns the chunks in a pack. That may take a request.
func (s *Store) Members(ctx context.Context, pack Name) (members []Name, err error) {
	err = s.anywhere(ctx, func(s *Store) error {
		x, err := s.index(ctx, pack.Object())
		if err != nil {
			return err
		}
		for _, e := range x.entries {
			members = append(members, Name{e.id, pack.Generation})
		}
		return nil
	})
	return members, err
}

// PackSet is packs that a listing has shown to be whole.
type PackSet struct {
	sorted  []honeyant.Generation
	Partial bool // the bucket has more than the set has room for
}

// Has reports whether the pack of a member is in the set.
func (p *PackSet) Has(n Name) bool {
	_, found := slices.BinarySearch(p.sorted, n.Generation)
	return found
}

// WholePacks lists the packs.
func (s *Store) WholePacks(ctx context.Context) (*PackSet, error) {
	set := &PackSet{}
	for o, err := range s.List(ctx, Packs) {
		if err != nil {
			return nil, err
		}
		if len(set.sorted) == maxPackSet {
			set.Partial = true
			break
		}
		if o.Whole {
			set.sorted = append(set.sorted, o.Generation)
		}
	}
	slices.Sort(set.sorted)
	return set, nil
}

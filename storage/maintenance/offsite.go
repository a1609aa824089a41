package maintenance

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
)

// OffSite divides the bytes of the live chunks by their copy away from the near machines.
type OffSite struct {
	Far       map[honeyant.FarPlace]int64 // have arrived in the far place of a policy
	Buckets   map[honeyant.StoreID]int64  // or else in its bucket
	Pending   int64                       // a policy asks for such a copy, and there is none yet
	Uncovered int64                       // no policy asks for one
}

// AsksOffSite reports whether a policy keeps a copy of all its data in a far place or a bucket.
func AsksOffSite(m *honeyant.Map, p honeyant.Policy) bool {
	if !p.Far.IsZero() || p.Bucket != 0 {
		return true
	}
	if !slices.ContainsFunc(p.Pinned, m.IsBucket) {
		return false
	}
	k := p.On(m)
	return len(slices.DeleteFunc(k.Holders, honeyant.NodeID.IsBucket)) < k.Copies
}

// OffSite adds up the kinds of chunks, and so reads none. ok is false until they are counted.
func (s *Service) OffSite(m *honeyant.Map) (o OffSite, ok bool) {
	ks := s.heal.kinds.Load()
	if ks == nil {
		return o, false
	}
	o = newOffSite()
	for _, k := range ks.all() {
		if k.like.Count > 0 && !k.like.GivenUp() {
			o.add(m, &k.like, k.bytes)
		}
	}
	return o, true
}

// Restorable is OffSite, but takes for pending what the newest backup of its place does not name,
// and all in the places that do not stand. ok is also false while one that stands has only an
// earlier leader's backup.
func (s *Service) Restorable(m *honeyant.Map, list *backup.List, stands []honeyant.FarPlace) (o OffSite, ok bool) {
	b := s.heal.births
	b.mu.Lock()
	defer b.mu.Unlock()
	if o, ok = s.OffSite(m); !ok {
		return o, false
	}
	for _, place := range offSitePlaces(m) {
		unnamed := o.at(place)
		if unnamed > 0 && s.o.Points != nil && slices.Contains(stands, place) {
			changes, known := s.o.Points.ChangesIn(list.NewestAt(place))
			if !known || changes < b.since {
				return o, false
			}
			young := newOffSite()
			bytes, spilled := b.after(changes)
			for k, n := range bytes {
				young.add(m, &k.like, n)
			}
			unnamed = min(unnamed, young.at(place)+spilled)
		}
		far := min(unnamed, o.Far[place])
		o.Far[place] -= far
		if unnamed > far {
			o.Buckets[place.Bucket] -= unnamed - far
		}
		o.Pending += unnamed
	}
	return o, true
}

// Current reports whether the newest backup in a place has all changes of names and small files.
func (s *Service) Current(list *backup.List, place honeyant.FarPlace) bool {
	if s.o.Points == nil {
		return false
	}
	changes, known := s.o.Points.ChangesIn(list.NewestAt(place))
	gap, err := gapOf(s.ctx, s.withoutQuorum(), list, place)
	return known && changes >= s.changes() && gap == nil && err == nil
}

// offSitePlaces returns the far places and the near buckets.
func offSitePlaces(m *honeyant.Map) []honeyant.FarPlace {
	places := m.FarPlaces()
	for _, id := range m.Buckets() {
		if m.FarPlaceOf(id).IsZero() {
			places = append(places, honeyant.FarPlace{Bucket: id})
		}
	}
	return places
}

func newOffSite() OffSite {
	return OffSite{Far: map[honeyant.FarPlace]int64{}, Buckets: map[honeyant.StoreID]int64{}}
}

func (o *OffSite) at(place honeyant.FarPlace) int64 { return o.Far[place] + o.Buckets[place.Bucket] }

func (o *OffSite) add(m *honeyant.Map, c *meta.ChunkInfo, bytes int64) {
	sum := &o.Uncovered
	for _, p := range append([]honeyant.Policy{c.Policy}, c.Also...) {
		if p = c.Apply(p); !AsksOffSite(m, p) {
			continue
		}
		sum = &o.Pending
		buckets := slices.DeleteFunc(append([]honeyant.StoreID{p.Bucket}, p.Pinned...), func(id honeyant.StoreID) bool { return !m.IsBucket(id) })
		if _, there := farCopy(c, m.FarStores(p.Far)); there {
			o.Far[p.Far] += bytes
			return
		}
		if r, there := farCopy(c, buckets); there {
			o.Buckets[r.Store] += bytes
			return
		}
	}
	*sum += bytes
}

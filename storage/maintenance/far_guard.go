package maintenance

// Near machines that boot an old image do not know the points that a far zone has got since. Their
// own points would hide those, and their inventory would delete the data. But the number of a point
// is committed before it goes to the zone. So a higher one there is from another history. A leader
// changes nothing in a zone before it has looked for one, nor after it has found one (J18).

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
)

const (
	zonesSetting = "far_zones"
	// zoneNumberGap leaves room for the points that another copy makes until it is stopped.
	zoneNumberGap = 100
)

var (
	errZoneOvertaken  = errors.New("it has a recovery point that this colony has not made, so it gets no new ones")
	errZoneUncompared = honeyant.E("", honeyant.Conflict, "", errors.New("the far zone is still being compared with the metadata; try again in a minute"))
)

// zoneRecord is what the metadata knows of the points in a zone.
type zoneRecord struct {
	Incarnation uint32 `json:"incarnation"`
	// Number is the highest that may have gone to these stores. A store gets other backups while it
	// is near, so that holds only for one meta.FarScope.Since.
	Number uint32             `json:"number"`
	Stores []honeyant.StoreID `json:"stores"`
	Since  uint64             `json:"since"`

	Foreign uint32 `json:"foreign,omitempty"` // the number of a point from another history
}

type zoneRecords map[string]zoneRecord

// zoneGuard is safe for concurrent use.
type zoneGuard struct {
	s      *Service
	passed sync.Map // the stores in which this leader has found no foreign point
}

func (g *zoneGuard) guards(place honeyant.FarPlace) bool {
	return place.Zone != "" && g.s.o.State != nil
}

func (g *zoneGuard) load(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace) (zoneRecord, error) {
	all, err := setting.LoadJSON[zoneRecords](ctx, g.s.withoutQuorum(), zonesSetting)
	if r := all[place.Zone]; r.Incarnation == m.Incarnation {
		return r, err
	}
	return zoneRecord{}, err // a restore has its own rules (J4)
}

func (g *zoneGuard) update(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, edit func(*zoneRecord)) error {
	return setting.UpdateJSON(ctx, g.s.o.Meta, zonesSetting, func(all *zoneRecords) {
		if *all == nil {
			*all = zoneRecords{}
		}
		r := (*all)[place.Zone]
		if r.Incarnation != m.Incarnation {
			r = zoneRecord{Incarnation: m.Incarnation}
		}
		edit(&r)
		(*all)[place.Zone] = r
	})
}

// Overtaken reports whether a far zone has a point from another history of the colony.
func (s *Service) Overtaken(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace) bool {
	if !s.zones.guards(place) {
		return false
	}
	r, _ := s.zones.load(ctx, m, place) // if that fails, so does each round
	return r.Foreign != 0
}

// mayChange reports whether the jobs may write and delete in a place. It sends nothing.
func (g *zoneGuard) mayChange(place honeyant.FarPlace) bool {
	m := g.s.o.Map()
	if m == nil || !g.guards(place) || !slices.Contains(m.FarPlaces(), place) {
		return m != nil
	}
	return !g.s.Overtaken(g.s.ctx, m, place) && !slices.ContainsFunc(m.FarStores(place), func(id honeyant.StoreID) bool {
		_, passed := g.passed.Load(id)
		return !passed && m.StoreUp(id)
	})
}

// check comes before each round, in the job far. It looks into each store once.
func (g *zoneGuard) check(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace) error {
	if !g.guards(place) {
		return nil
	}
	if g.s.Overtaken(ctx, m, place) {
		return errZoneOvertaken
	}
	for _, store := range m.FarStores(place) {
		if _, passed := g.passed.Load(store); passed {
			continue
		}
		unknown, err := g.unknownBackups(ctx, store)
		if err == nil {
			err = g.judge(ctx, m, store, unknown)
		}
		if err != nil {
			return err
		}
		g.passed.Store(store, true)
		g.s.past.sweep.wanted = true // it has left this store out
	}
	return nil
}

// announce comes before the point with that number is written.
func (g *zoneGuard) announce(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, number uint32, scope meta.FarScope) error {
	if !g.guards(place) {
		return nil
	}
	var foreign uint32
	err := g.update(ctx, m, place, func(r *zoneRecord) {
		if foreign = r.Foreign; foreign == 0 {
			r.Number, r.Stores, r.Since = number, m.FarStores(place), scope.Since
		}
	})
	if err == nil && foreign != 0 {
		return errZoneOvertaken
	}
	return err
}

// judge returns errZoneOvertaken if a store's zone has a foreign point, such as one among the
// replicas that were just found there.
func (g *zoneGuard) judge(ctx context.Context, m *honeyant.Map, store honeyant.StoreID, found []suspect) error {
	place := m.FarPlaceOf(store)
	if !g.guards(place) {
		return nil
	}
	// The record is read after the store, so it knows all points of this history.
	r, err := g.load(ctx, m, place)
	if err != nil {
		return err
	}
	list, err := backup.Summary(ctx, g.s.withoutQuorum())
	if err != nil {
		return err
	}
	scope, _, err := meta.FarScopeOf(g.s.o.State, g.s.o.Volume, place)
	if err != nil {
		return err
	}
	last, foreign := list.Last, r.Foreign
	if r.Since == scope.Since && slices.Contains(r.Stores, store) {
		last = r.Number
	}
	for _, s := range found {
		if s.id.IsBackup() && s.id.Incarnation() == m.Incarnation && backup.Number(s.id) > last && !list.Names(s.id) {
			foreign = max(foreign, backup.Number(s.id))
		}
	}
	if foreign == 0 {
		return nil
	}
	if foreign > r.Foreign {
		g.s.o.Log.Error("a far zone has a recovery point that this colony has not made, so it gets no new ones", "zone", place.Zone, "number", foreign)
		err = g.update(ctx, m, place, func(r *zoneRecord) { r.Foreign = max(r.Foreign, foreign) })
	}
	return errors.Join(err, errZoneOvertaken)
}

// unknownBackups returns the chunks of backups in a store, at least those that the metadata does
// not know. It lists only the shelves whose sums show anything but file data and the kept points.
func (g *zoneGuard) unknownBackups(ctx context.Context, store honeyant.StoreID) (found []suspect, _ error) {
	sums, err := g.s.o.Chunks.Buckets(ctx, store)
	if err == nil && len(sums) != chunk.Buckets {
		err = honeyant.E("maintenance.far", honeyant.Corrupt, store.String(), errors.New("its inventory is malformed"))
	}
	if err == nil {
		err = g.eachKnown(ctx, store, func(s suspect) { sums[chunk.BucketOf(s.id)] ^= s.hash() })
	}
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	err = sideBySide(ctx, len(sums), farAtOnce, func(ctx context.Context, n int) error {
		if sums[n] == 0 {
			return nil
		}
		held, err := g.s.o.Chunks.Bucket(ctx, store, n)
		mu.Lock()
		defer mu.Unlock()
		for _, i := range held {
			if i.ID.IsBackup() {
				found = append(found, suspect{store, i.ID, i.Generation})
			}
		}
		return err
	})
	return found, err
}

// eachKnown goes through the replicas that chunks or kept points have in a store.
func (g *zoneGuard) eachKnown(ctx context.Context, store honeyant.StoreID, each func(suspect)) error {
	past := g.s.o.Past
	for _, dead := range []bool{false, true} {
		err := g.s.chunksOf(ctx, g.s.withoutQuorum(), meta.ListChunks{Dead: dead}, func(c meta.ChunkInfo) error {
			if r, listed := replicaIn(&c, store); listed && !past.Needs(c.ID, r.Replica) {
				each(suspect{store, c.ID, r.Generation})
			}
			return ctx.Err()
		})
		if err != nil || past == nil && dead {
			return err
		}
	}
	points, err := past.Points()
	for n, err := range past.NeedsOf(points) {
		if err != nil {
			return err
		}
		if n.Replica.Store == store {
			each(suspect{store, n.ID, n.Replica.Generation})
		}
	}
	return err
}

// evict deletes what another history has stored under the ID of a chunk, and reports whether it
// did. No point needs that: the zone has no foreign one, or a person has given those up.
func (g *zoneGuard) evict(ctx context.Context, m *honeyant.Map, c *meta.ChunkInfo, store honeyant.StoreID) bool {
	stores, can := g.s.o.Chunks.(prober)
	if place := m.FarPlaceOf(store); !can || !g.guards(place) || !g.mayChange(place) {
		return false
	}
	ctx, cancel := g.s.step(ctx)
	defer cancel()
	other, err := stores.Stat(ctx, store, c.ID, 0)
	if err != nil || other.Sum == c.Sum || g.s.o.Past.Spares(c.ID, honeyant.Replica{Store: store, Generation: other.Generation}) {
		return false
	}
	return g.s.o.Chunks.Delete(ctx, store, c.ID, other.Generation) == nil
}

// takeBack gives up the foreign points of all zones, at a person's word. The colony's next points
// get higher numbers.
func (g *zoneGuard) takeBack(ctx context.Context, m *honeyant.Map) error {
	for _, place := range m.FarPlaces() {
		if !g.s.Overtaken(ctx, m, place) {
			continue
		}
		// The other history may have deleted what this one lists.
		compared, err := g.s.Compared(m.FarStores(place), g.s.far.began)
		if err != nil || !compared {
			return cmp.Or[error](err, errZoneUncompared)
		}
		r, err := g.load(ctx, m, place)
		if err != nil {
			return err
		}
		last := r.Foreign + zoneNumberGap
		if err := backup.SkipNumbers(ctx, g.s.o.Meta, last); err != nil {
			return err
		}
		if last, err = g.s.o.Points.Recheck(ctx); err != nil {
			return err
		}
		if err := g.update(ctx, m, place, func(r *zoneRecord) { r.Number, r.Foreign = last, 0 }); err != nil {
			return err
		}
		g.s.far.with(place, func(l *farLag) { l.made = false })
		g.s.KeepPoint()
	}
	return nil
}

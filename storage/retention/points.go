package retention

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const listName = "past"

// Point is a kept recovery point.
type Point struct {
	Place       honeyant.FarPlace
	Stores      []honeyant.StoreID // of the place, when it was made
	Incarnation uint32
	Number      uint32 // rises across restores too
	Made        time.Time
	Inodes      uint64
	Chain       []uint32          // the backups that hold its metadata, the full one first
	Label       honeyant.ChunkRef // tells a restore that the point is kept

	Incomplete bool // it was made without some file data
	Pinned     bool // the newest point is incomplete, and this one stays beside it at any age
	Harm       Harm

	clock time.Time // see Points.Add
}

func (p *Point) fields(c *wire.Codec) {
	wire.FarPlace(c, &p.Place)
	wire.Slice(c, &p.Stores, limit.MaxSetting, func(c *wire.Codec, s *honeyant.StoreID) { wire.Uint(c, s) })
	wire.Uint(c, &p.Incarnation)
	wire.Uint(c, &p.Number)
	unixSeconds(c, &p.Made)
	unixSeconds(c, &p.clock)
	wire.Uint(c, &p.Inodes)
	wire.Slice(c, &p.Chain, limit.MaxSetting, func(c *wire.Codec, n *uint32) { wire.Uint(c, n) })
	wire.ChunkRef(c, &p.Label)
}

func unixSeconds(c *wire.Codec, t *time.Time) {
	seconds := t.Unix()
	wire.Int(c, &seconds)
	*t = time.Unix(seconds, 0).UTC()
}

// Points are kept points. Those of each place stand oldest first.
type Points []Point

func (ps *Points) fields(c *wire.Codec) {
	wire.Slice(c, (*[]Point)(ps), limit.MaxSetting, func(c *wire.Codec, p *Point) { p.fields(c) })
	if c.Since(feature.CheckedPoints) {
		wire.Extend(c, *ps, func(c *wire.Codec, p *Point) {
			c.Bool(&p.Incomplete)
			c.Bool(&p.Pinned)
			wire.Uint(c, &p.Harm)
		})
	}
}

// levelFor returns the lowest level that can say all. Only a colony of the later one sets marks.
func levelFor(marked bool) wire.Level {
	if marked {
		return feature.CheckedPoints
	}
	return feature.KeptPoints
}

func decodePoints(raw []byte) (ps Points, _ error) {
	if len(raw) == 0 {
		return nil, nil
	}
	if err := wire.Unmarshal(raw, ps.fields); err != nil {
		return nil, honeyant.E("retention.Load", honeyant.Corrupt, listName, err)
	}
	return ps, nil
}

// Load returns the points of all places.
func Load(ctx context.Context, d meta.Doer) (Points, error) {
	r, err := meta.Do(ctx, d, &meta.GetSetting{Name: listName})
	if err != nil {
		return nil, err
	}
	return decodePoints(r.Value)
}

// Save replaces the points of one place. Their Harm stays as it is stored: see SetHarm.
func Save(ctx context.Context, d meta.Doer, place honeyant.FarPlace, points Points) error {
	return update(ctx, d, func(all Points) Points {
		old := all.In(place)
		all = slices.DeleteFunc(all, func(p Point) bool { return p.Place == place })
		for _, p := range points {
			if i := slices.Index(old.Numbers(), p.Number); i >= 0 {
				p.Harm = old[i].Harm
			}
			all = append(all, p)
		}
		return all
	})
}

func update(ctx context.Context, d meta.Doer, edit func(Points) Points) error {
	return setting.Update(ctx, d, listName, func(old []byte) ([]byte, error) {
		all, err := decodePoints(old)
		if err != nil {
			return nil, err
		}
		all = edit(all)
		if len(all) == 0 {
			return nil, nil
		}
		return levelFor(slices.ContainsFunc(all, func(p Point) bool { return p.Pinned || !p.Whole() })).Encode(all.fields)
	})
}

// In returns a copy of the points of one place.
func (ps Points) In(place honeyant.FarPlace) Points {
	return slices.DeleteFunc(slices.Clone(ps), func(p Point) bool { return p.Place != place })
}

// Places returns the places that have points.
func (ps Points) Places() (places []honeyant.FarPlace) {
	for _, p := range ps {
		if !slices.Contains(places, p.Place) {
			places = append(places, p.Place)
		}
	}
	return places
}

// Numbers returns the number of each point.
func (ps Points) Numbers() (numbers []uint32) {
	for _, p := range ps {
		numbers = append(numbers, p.Number)
	}
	return numbers
}

// Whole reports whether the point was complete, and is not known to have lost anything.
func (p *Point) Whole() bool { return !p.Incomplete && p.Harm == Unharmed }

// Restorable returns a copy of the points that may be stated as a way back.
func (ps Points) Restorable(m *honeyant.Map) Points {
	return slices.DeleteFunc(slices.Clone(ps), func(p Point) bool { return !p.Whole() || !p.Stands(m) })
}

// Pin returns a copy in which only the point with that number is pinned. No point has 0.
func (ps Points) Pin(number uint32) Points {
	ps = slices.Clone(ps)
	for i := range ps {
		ps[i].Pinned = ps[i].Number == number
	}
	return ps
}

// Stands reports whether the colony still has all stores of the point.
func (p *Point) Stands(m *honeyant.Map) bool {
	return !slices.ContainsFunc(p.Stores, func(id honeyant.StoreID) bool {
		s, known := m.Store(id)
		return !known || s.State == honeyant.StoreRemoved
	})
}

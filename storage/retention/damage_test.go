package retention

import (
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// Release 0.5.0 refuses bytes behind its lists. Marks add some only while they are set.
func TestMarksLeaveTheOldFormatAloneUntilTheyAreSet(t *testing.T) {
	ctx, leader := t.Context(), &crashing{db: kvtest.NewMem()}
	c, id, p := NewCatalog(leader, leader.db), honeyant.NewChunkID(1, 1, 1), pointIn(1, 1)
	replica := honeyant.Replica{Store: 1, Generation: 1}
	expect := func(err error, marked bool) {
		t.Helper()
		raw, _, _ := leader.db.Get(meta.SettingKey(listName))
		var points []Point
		old := wire.Unmarshal(raw, func(c *wire.Codec) {
			wire.Slice(c, &points, limit.MaxSetting, func(c *wire.Codec, p *Point) { p.fields(c) })
		})
		if err != nil || (old != nil) != marked {
			t.Fatalf("%v; the old program says %v", err, old)
		}
		all, _ := c.Points()
		needs := 0
		for n, err := range c.NeedsOf(all) {
			needs++
			if err != nil || n.Damaged != marked || all[0].Whole() == marked {
				t.Fatalf("%+v of %+v: %v", n, all, err)
			}
		}
		if needs != 1 {
			t.Fatalf("%d needs", needs)
		}
	}
	harm := func(h Harm) error { return SetHarm(ctx, leader, p.Place, func(*Point) Harm { return h }) }

	expect(errors.Join(enter(ctx, c, p, []honeyant.ChunkID{id}), Save(ctx, leader, p.Place, Points{p})), false)
	expect(errors.Join(c.NoteDamage(ctx, id, replica), harm(Damaged)), true)
	expect(Save(ctx, leader, p.Place, Points{p}), true) // by a job that has read the list before
	expect(errors.Join(c.Replace(ctx, id, replica, 2), harm(Unharmed)), false)
	if c.Needs(id, replica) || !c.Needs(id, honeyant.Replica{Store: 1, Generation: 2}) {
		t.Error("the new copy has not taken the place of the old one")
	}
}

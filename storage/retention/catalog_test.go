package retention

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// crashing is a leader whose commits fail at random, before or after they take effect.
type crashing struct {
	db      kv.DB
	random  *rand.Rand // nil: none fails
	commits int
}

func (c *crashing) fails() bool { return c.random != nil && c.random.IntN(25) == 0 }

func (c *crashing) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	reply, changes, err := meta.Eval(c.db, meta.Env{Level: wire.Newest}, op)
	if err != nil || changes.Len() == 0 {
		return reply, err
	}
	c.commits++
	if c.fails() || c.db.Apply(changes) != nil || c.fails() {
		return nil, honeyant.Unavailable
	}
	return reply, nil
}

func enter(ctx context.Context, c *Catalog, p Point, live []honeyant.ChunkID) error {
	m := c.Mark(&p)
	for _, id := range live {
		if err := m.Add(ctx, id, honeyant.Replica{Store: p.Stores[0], Generation: 1}); err != nil {
			return err
		}
	}
	return m.Finish(ctx)
}

func pointIn(store honeyant.StoreID, number uint32) Point {
	return Point{Place: honeyant.FarPlace{Bucket: store}, Stores: []honeyant.StoreID{store}, Number: number}
}

// Two places keep and drop points while chunks come and go. The catalog needs exactly what the
// listed points have, and in the end it has released all and takes no room.
func TestCatalogSurvivesCrashes(t *testing.T) {
	ctx, random := t.Context(), rand.New(rand.NewPCG(1, 2))
	leader := &crashing{db: kvtest.NewMem(), random: random}
	c := NewCatalog(leader, leader.db)
	type stored struct {
		id    honeyant.ChunkID
		store honeyant.StoreID
	}
	var mu sync.Mutex
	var live []honeyant.ChunkID
	had, held := map[uint32][]honeyant.ChunkID{}, map[stored]bool{}
	listed := func() Points {
		points, err := c.Points()
		if err != nil {
			t.Fatal(err)
		}
		return points
	}
	needed := func(s stored) bool {
		return slices.ContainsFunc(listed(), func(p Point) bool { return p.Stores[0] == s.store && slices.Contains(had[p.Number], s.id) })
	}
	release := func(id honeyant.ChunkID, r honeyant.Replica) bool {
		mu.Lock()
		defer mu.Unlock()
		delete(held, stored{id, r.Store})
		if needed(stored{id, r.Store}) {
			t.Errorf("%s is released", id)
		}
		return true
	}
	sweep := func() {
		for cursor, _ := c.Sweep(ctx, "", release); cursor != ""; {
			cursor, _ = c.Sweep(ctx, cursor, release)
		}
	}
	for number := uint32(1); number < 200; number++ {
		live = slices.DeleteFunc(live, func(honeyant.ChunkID) bool { return random.IntN(6) == 0 })
		for session := range honeyant.SessionID(3) {
			live = append(live, honeyant.NewChunkID(1, session, uint64(number)*50))
		}
		slices.SortFunc(live, func(a, b honeyant.ChunkID) int { return bytes.Compare(a[:], b[:]) })
		p := pointIn(honeyant.StoreID(1+random.IntN(2)), number)
		had[number] = slices.Clone(live)
		if enter(ctx, c, p, live) == nil {
			for _, id := range live {
				held[stored{id, p.Stores[0]}] = true
			}
			stay := slices.DeleteFunc(listed().In(p.Place), func(Point) bool { return random.IntN(4) == 0 })
			_ = Save(ctx, leader, p.Place, stay.Add(p))
		}
		for s := range held {
			if got := c.Needs(s.id, honeyant.Replica{Store: s.store, Generation: honeyant.Generation(number % 2)}); got != needed(s) {
				t.Fatalf("after point %d, %v is needed: %v", number, s, got)
			}
		}
		sweep()
	}
	leader.random = nil
	if len(held) == 0 {
		t.Fatal("nothing was kept")
	}
	for _, place := range listed().Places() {
		_ = Save(ctx, leader, place, nil)
	}
	sweep()
	if page, err := c.next(""); len(held) > 0 || page != nil || err != nil {
		t.Errorf("left: %v, %v, %v", held, page, err)
	}
}

func TestAPointWritesOnlyThePagesThatChange(t *testing.T) {
	leader := &crashing{db: kvtest.NewMem()}
	c := NewCatalog(leader, leader.db)
	var live []honeyant.ChunkID
	for i := range uint64(20 * 256) {
		live = append(live, honeyant.NewChunkID(1, 1, i))
	}
	for i, want := range []int{20, 21, 22} {
		if err := enter(t.Context(), c, pointIn(1, uint32(i+1)), live[i:]); err != nil || leader.commits != want {
			t.Errorf("%d commits, want %d: %v", leader.commits, want, err)
		}
	}
}

func TestAChunkThatKeepsMovingGetsCrowded(t *testing.T) {
	leader := &crashing{db: kvtest.NewMem()}
	c, id := NewCatalog(leader, leader.db), honeyant.NewChunkID(1, 1, 1)
	for n := uint32(1); n <= mostCopies; n++ {
		m := c.Mark(new(pointIn(1, n)))
		err := errors.Join(m.Add(t.Context(), id, honeyant.Replica{Store: 1, Generation: honeyant.Generation(n)}), m.Finish(t.Context()))
		if err != nil || c.Crowded(id, 1) != (n == mostCopies) || c.Crowded(id, 2) {
			t.Errorf("with %d copies: %v", n, err)
		}
	}
}

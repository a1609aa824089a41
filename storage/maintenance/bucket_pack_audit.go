package maintenance

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/objects"
)

// packsAtOnce packs are compared with the metadata in one scan, at 40 bytes each.
const packsAtOnce = 1 << 15

// packUse is a pack in the bucket, and what live chunks use of it.
type packUse struct {
	name    objects.Name
	size    int32 // 0: not the right one
	used    int32
	members int32
}

// packWindow is the packs with names above after, and up to last. The members of packs are in no
// order, so each window takes a scan of the chunks.
type packWindow struct {
	after, last objects.Name
	packs       []packUse // sorted
	lost        bool      // some chunk has no copy, so any pack may be its last hope
}

func byPack(a, b objects.Name) int {
	return cmp.Or(cmp.Compare(a.ID.Incarnation(), b.ID.Incarnation()), cmp.Compare(a.Generation, b.Generation))
}

// find returns the pack of a member, or nil.
func (w *packWindow) find(n objects.Name) *packUse {
	i, found := slices.BinarySearchFunc(w.packs, n, func(u packUse, n objects.Name) int { return byPack(u.name, n) })
	if !found {
		return nil
	}
	return &w.packs[i]
}

// comparePacks reports missing members, and passes on windows of at most so many packs. It follows
// compare, and needs no request but the listing while nothing is missing.
func (a *audit) comparePacks(ctx context.Context, most int, each func(*packWindow) error) error {
	w := &packWindow{}
	finish := func(last objects.Name) error {
		w.last = last
		if err := a.s.chunks(ctx, meta.ListChunks{}, func(c meta.ChunkInfo) error { return a.weigh(ctx, w, &c) }); err != nil {
			return err
		}
		return each(w)
	}
	for o, err := range a.objects.List(ctx, objects.Packs) {
		if err != nil {
			return err
		}
		if len(w.packs) == most {
			if err := finish(w.packs[most-1].name); err != nil {
				return err
			}
			w = &packWindow{after: w.last, packs: w.packs[:0]}
		}
		if !o.Whole {
			o.Size = 0
		}
		w.packs = append(w.packs, packUse{name: o.Name, size: int32(o.Size)})
	}
	if len(w.packs) == 0 && !a.packed {
		return nil
	}
	return finish(objects.Name{ID: honeyant.NewChunkID(math.MaxUint32, 0, 0), Generation: math.MaxUint64})
}

// weigh counts a chunk for its pack, or reports that it is missing.
func (a *audit) weigh(ctx context.Context, w *packWindow, c *meta.ChunkInfo) error {
	r, listed := replicaIn(c, a.store)
	if !w.lost && (!listed || r.Bad) && !c.GivenUp() {
		v := judge(a.m, c)
		w.lost = v.lost()
	}
	n := a.memberOf(c)
	if byPack(n, w.after) <= 0 || byPack(n, w.last) > 0 {
		return nil
	}
	if u := w.find(n); u != nil {
		u.members++
		u.used += int32(a.objects.SizeInPack(n, int(c.Sum.Length)))
		if u.size >= u.used {
			return nil
		}
	}
	return a.checkAbsent(ctx, c, r, true)
}

// witnesses names a listed member of packs that no live chunk uses. While an older recovery point
// needs that member, an audit need not download the pack's index.
type witnesses map[honeyant.Generation]honeyant.ChunkID

const maxWitnesses = 1 << 14 // a pack a minute for 11 days

// auditPacks is the part of run that concerns packs.
func (a *audit) auditPacks(ctx context.Context, p *worker.Pace) error {
	found := witnesses{}
	defer a.s.collect.with(a.store, func(g *garbage) { g.witnesses = found })
	return a.comparePacks(ctx, packsAtOnce, func(w *packWindow) error {
		for _, u := range w.packs {
			if u.members > 0 {
				a.strays.listed++
			}
			if u.members > 0 && !w.lost || a.s.collect.beingListed(u.name) {
				continue
			}
			witness, err := a.judgePack(ctx, p, u.name, w.lost)
			if err != nil {
				return err
			}
			if u.members == 0 && !a.kept(objects.Name{ID: witness, Generation: u.name.Generation}) {
				a.strays.unlisted++
			}
			if !witness.IsZero() && len(found) < maxWitnesses {
				found[u.name.Generation] = witness
			}
		}
		if err := a.mergePacks(ctx, p, w); err != nil { // the next audit tries again
			a.s.o.Log.Debug("packs stay as they are for now", "store", a.store, "error", err)
		}
		return ctx.Err()
	})
}

// judgePack adopts the members that chunks need, and quarantines the pack if it would each member.
// It trusts a witness unless it is to search for lost chunks.
func (a *audit) judgePack(ctx context.Context, p *worker.Pace, pack objects.Name, search bool) (witness honeyant.ChunkID, _ error) {
	last := objects.Name{Generation: pack.Generation}
	a.s.collect.with(a.store, func(g *garbage) { last.ID = g.witnesses[pack.Generation] })
	if !search && !last.ID.IsZero() {
		if listed, err := a.listed(ctx, last); listed {
			return last.ID, err
		}
	}
	members, err := a.objects.Members(ctx, pack)
	if objects.Damaged(err) {
		return witness, nil
	} else if err != nil {
		return witness, err
	}
	strays := 0
	for _, n := range members {
		bad, err := a.bad.try(ctx, "the audit", n.ID, func() error {
			c, err := a.liveChunk(ctx, n.ID)
			if err != nil {
				return err
			}
			before := strays
			err = a.judgeUnknown(ctx, p, n, c, func(objects.Name, *meta.ChunkInfo) { strays++ })
			if strays == before {
				witness = n.ID
			}
			return err
		})
		if bad { // its chunk may need it by now
			a.s.collect.with(a.store, func(g *garbage) { delete(g.since, pack) })
		}
		if err != nil {
			return witness, err
		}
	}
	if strays == len(members) {
		a.stray(pack, nil)
	}
	return witness, nil
}

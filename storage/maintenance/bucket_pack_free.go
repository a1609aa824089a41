package maintenance

import (
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/objects"
)

// releaseMember notes that the metadata lets a member go. Its pack counts as garbage until
// packNeeded finds another member in use.
func (c *collector) releaseMember(ctx context.Context, m *honeyant.Map, store honeyant.StoreID, n objects.Name) {
	pack, known := n.Object(), false
	kept := c.s.o.Past.Needs(n.ID, honeyant.Replica{Store: store, Generation: n.Generation})
	c.with(store, func(g *garbage) {
		_, known = g.since[pack]
		known = known || g.touched[pack]
		switch {
		case kept && !known: // it is released again when the past lets it go
		case known || len(g.since)+len(g.touched) < maxGarbage:
			g.touched[pack] = true
		default:
			g.overflow = true
		}
	})
	if !known && !kept {
		c.released.add(ctx, c.s, store, 1)
	}
}

// waitAgain makes the packs that have lost a member wait for the next backup.
func (g *garbage) waitAgain() {
	for pack := range g.touched {
		g.since[pack] = 0
	}
	clear(g.touched)
}

// beingListed reports whether the members of a new pack are still on their way into the metadata.
func (c *collector) beingListed(pack objects.Name) bool {
	_, found := c.listing.Load(pack.Generation)
	return found
}

// packNeeded is needed for a pack (J15).
func (a *audit) packNeeded(ctx context.Context, pack objects.Name) (bool, error) {
	if a.s.collect.beingListed(pack) {
		return true, nil
	}
	members, err := a.objects.Members(ctx, pack)
	if objects.Damaged(err) { // nothing tells who needs it
		return true, nil
	} else if err != nil {
		return true, err
	}
	for _, n := range slices.Backward(members) { // the newest is the most likely to be in use
		c, err := a.liveChunk(ctx, n.ID)
		if err != nil {
			return true, err
		}
		if a.kept(n) || c != nil && a.reliesOn(c, n) {
			if !a.touched(pack) {
				a.s.collect.released.add(ctx, a.s, a.store, -1)
			}
			return true, nil
		}
	}
	for _, n := range members {
		if needed, err := a.needed(ctx, n); needed {
			return true, err
		}
	}
	return a.touched(pack), nil // last: a member that has just gone has not waited yet
}

// reliesOn reports whether a live chunk lists a member, or has no other copy to go by (J12).
func (a *audit) reliesOn(c *meta.ChunkInfo, member objects.Name) bool {
	v := judge(a.m, c)
	return a.memberOf(c) == member || v.lost() && !c.GivenUp()
}

func (a *audit) touched(pack objects.Name) (touched bool) {
	a.s.collect.with(a.store, func(g *garbage) { touched = g.touched[pack] })
	return touched
}

// liveChunk returns nil for a chunk that is dead or unknown.
func (a *audit) liveChunk(ctx context.Context, id honeyant.ChunkID) (*meta.ChunkInfo, error) {
	r, err := meta.Do(ctx, a.s.o.Meta, &meta.GetChunk{Volume: a.s.o.Volume, Chunk: id})
	switch {
	case errors.Is(err, honeyant.NotExist):
		return nil, nil
	case err != nil || r.Dead:
		return nil, err
	}
	return &r.Chunk, nil
}

// memberOf returns a chunk's copy in the bucket if that is in a pack and is to stay, or zero.
func (a *audit) memberOf(c *meta.ChunkInfo) objects.Name {
	r, _ := replicaIn(c, a.store)
	if n := (objects.Name{ID: c.ID, Generation: r.Generation}); n.Packed() && !r.Dropping {
		return n
	}
	return objects.Name{}
}

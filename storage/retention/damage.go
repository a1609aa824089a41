package retention

// A far place can lose what a kept point needs, and a listing does not show every kind of damage.
// So whoever finds some notes it in the catalog, where it stays until the replica is replaced or
// read again. The audit derives from that which points are damaged. Each change here is a
// compare-and-swap, so any goroutine may make it.

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Need is an entry of the catalog.
type Need struct {
	ID      honeyant.ChunkID
	Replica honeyant.Replica
	Damaged bool // it was found missing or damaged

	entry entry
}

// Of reports whether one of the points has this need.
func (n *Need) Of(points ...Point) bool { return n.entry.neededBy(points) }

// NeedsOf yields what the points need, in the order of the chunks' IDs. An error ends it.
func (c *Catalog) NeedsOf(points Points) iter.Seq2[Need, error] {
	return func(yield func(Need, error) bool) {
		p, err := c.next("")
		for ; p != nil; p, err = c.next(pageName(p.first)) {
			slices.SortStableFunc(p.entries, func(a, b entry) int { return cmp.Compare(a.last, b.last) })
			for _, e := range p.entries {
				if e.neededBy(points) && !yield(Need{p.chunkOf(e), e.replica, e.damaged, e}, nil) {
					return
				}
			}
		}
		if err != nil {
			yield(Need{}, err)
		}
	}
}

// SoundCopies returns the replicas of a chunk, in all places, that are not known to be damaged.
func (c *Catalog) SoundCopies(id honeyant.ChunkID) (replicas []honeyant.Replica, _ error) {
	p, err := c.load(id)
	if err != nil {
		return nil, err
	}
	for _, e := range p.entries {
		if e.last == id[lastByte] && !e.damaged {
			replicas = append(replicas, e.replica)
		}
	}
	return replicas, nil
}

// NoteDamage marks a replica as missing or damaged.
func (c *Catalog) NoteDamage(ctx context.Context, id honeyant.ChunkID, r honeyant.Replica) error {
	return c.edit(ctx, id, r, func(e *entry) { e.damaged = true })
}

// Replace gives the points that need a replica a sound one in the same store. It may be the same.
func (c *Catalog) Replace(ctx context.Context, id honeyant.ChunkID, old honeyant.Replica, sound honeyant.Generation) error {
	return c.edit(ctx, id, old, func(e *entry) { e.replica.Generation, e.damaged = sound, false })
}

// editTries bounds the attempts to change a page that others change too.
const editTries = 4

func (c *Catalog) edit(ctx context.Context, id honeyant.ChunkID, r honeyant.Replica, change func(*entry)) error {
	for try := 1; ; try++ {
		p, err := c.load(id)
		if err != nil {
			return err
		}
		for i := range p.entries {
			if e := &p.entries[i]; e.last == id[lastByte] && e.replica == r {
				change(e)
			}
		}
		if err := c.save(ctx, p); !errors.Is(err, honeyant.Conflict) || try == editTries {
			return err
		}
	}
}

// Harm is what the last audit has found of a point.
type Harm uint8

// From none to the worst.
const (
	Unharmed   Harm = iota
	Damaged         // the place has lost something that it needs
	Unlabelled      // it has lost the label, so a restore does not find the point
)

// SetHarm records what an audit has found of each point of a place.
func SetHarm(ctx context.Context, d meta.Doer, place honeyant.FarPlace, found func(*Point) Harm) error {
	return update(ctx, d, func(all Points) Points {
		for i := range all {
			if all[i].Place == place {
				all[i].Harm = found(&all[i])
			}
		}
		return all
	})
}

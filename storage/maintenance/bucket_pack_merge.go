package maintenance

import (
	"cmp"
	"context"

	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/objects"
)

const (
	leastPackWaste = 4 << 10 // bytes; less is not worth a request
	leastSmall     = 16      // small packs are merged when there are so many
)

// sparse reports whether most of a pack is waste.
func (u *packUse) sparse() bool { return u.members > 0 && u.size-u.used > max(u.used, leastPackWaste) }

// small reports whether four such packs would fit into one.
func (u *packUse) small() bool {
	return u.members > 0 && u.members < objects.PackMembers/4 && u.used < objects.PackBytes/4
}

// mergePacks moves the live members of sparse and small packs into new ones. That bounds the waste
// and the number of packs by what is alive, whatever the colony's age.
func (a *audit) mergePacks(ctx context.Context, p *worker.Pace, w *packWindow) error {
	var sparse, small int
	for i := range w.packs {
		switch u := &w.packs[i]; {
		case a.held(u.name):
		case u.sparse():
			sparse++
		case u.small():
			small++
		}
	}
	if sparse == 0 && small < leastSmall || a.s.o.Data == nil {
		return nil
	}
	if err := a.s.o.Buckets.Owned(ctx, a.store); err != nil {
		return err
	}
	moves := func(c *meta.ChunkInfo) bool {
		u := w.find(a.memberOf(c))
		return u != nil && c.Count > 0 && !a.held(u.name) && (u.sparse() || u.small()) && !a.s.o.Past.Crowded(c.ID, a.store)
	}
	var plan packPlan
	var failed error // one bad chunk must not hold up the other packs
	flush := func() error {
		failed = cmp.Or(failed, a.s.storePack(ctx, a.m, a.store, plan, moves))
		plan = packPlan{}
		return p.Wait(ctx)
	}
	err := a.s.chunks(ctx, meta.ListChunks{}, func(c meta.ChunkInfo) (err error) {
		if !moves(&c) {
			return nil
		}
		if !plan.takes(&c, objects.PackBytes) {
			err = flush()
		}
		plan.add(&c)
		return err
	})
	if err == nil {
		err = flush()
	}
	return cmp.Or(err, failed)
}

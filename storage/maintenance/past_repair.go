package maintenance

// A point names each replica by its generation, and no store gives one out twice. But a restore
// takes any copy of a chunk that it can find by the ID. So a repair is a new copy in the same store
// and outside any pack, which takes the place of the lost one in the catalog.

import (
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/objects"
)

var errNoRepair = errors.New("the replica cannot be replaced")

// mayRepair reports whether a new copy would be of use to an older point, and may be made.
func (a *pastPass) mayRepair(ctx context.Context) (bool, error) {
	if steer := a.s.o.Steer; steer != nil {
		if paused, _ := steer(worker.Job{Name: "heal"}); paused {
			return false, errors.New("repairs are paused")
		}
	}
	if a.place.Bucket == 0 {
		return a.s.zones.mayChange(a.place), nil
	}
	if a.s.far.writable(ctx, a.place) != nil || a.s.o.Rewinds == nil {
		return false, nil
	}
	rewinds, err := a.s.o.Rewinds(ctx, a.place.Bucket)
	return !rewinds, err
}

// repair replaces a lost replica. After any error but errNoRepair, another try may succeed.
func (a *pastPass) repair(ctx context.Context, n *pastNeed) error {
	if may, err := a.repairable(); err != nil {
		return err
	} else if !may {
		return errNoRepair
	}
	ctx, cancel := a.s.step(ctx)
	defer cancel()
	sources, err := a.otherCopies(ctx, n)
	if err != nil {
		return err
	}
	failure := errNoRepair
	for _, source := range sources {
		generation, err := a.copyBack(ctx, n, source)
		if err == nil {
			return a.s.o.Past.Replace(ctx, n.ID, n.Replica, generation)
		}
		if !lostReplica(err) {
			failure = err
		}
	}
	return failure
}

// copyBack returns the generation of a sound copy in the store that has lost one.
func (a *pastPass) copyBack(ctx context.Context, n *pastNeed, source honeyant.Replica) (honeyant.Generation, error) {
	sum, err := a.s.o.Chunks.Verify(ctx, source.Store, n.ID, source.Generation)
	if err != nil {
		return 0, err
	}
	if n.live != nil && sum != n.live.Sum {
		return 0, honeyant.Corrupt
	}
	packed := a.m.IsBucket(source.Store) && objects.Name{Generation: source.Generation}.Packed()
	if source.Store == n.Replica.Store && !packed { // the job far has replaced it already
		return source.Generation, nil
	}
	generation, _, err := a.s.o.Chunks.Copy(ctx, honeyant.ChunkRef{ID: n.ID, Sum: sum, Replicas: []honeyant.Replica{source}}, n.Replica.Store)
	return generation, err
}

// otherCopies returns where else the colony has a chunk: first in the same store, and then on
// machines, from which a read costs nothing.
func (a *pastPass) otherCopies(ctx context.Context, n *pastNeed) ([]honeyant.Replica, error) {
	all, err := a.s.o.Past.SoundCopies(n.ID)
	if err != nil {
		return nil, err
	}
	if n.live != nil {
		for _, r := range n.live.Replicas {
			if !r.Bad && !r.Dropping {
				all = append(all, r.Replica)
			}
		}
	}
	if n.ID.IsBackup() {
		list, err := backup.Load(ctx, a.s.withoutQuorum())
		if err != nil {
			return nil, err
		}
		for _, k := range list.All() {
			if i := slices.IndexFunc(k.Refs, func(ref honeyant.ChunkRef) bool { return ref.ID == n.ID }); i >= 0 {
				all = append(all, k.Refs[i].Replicas...)
			}
		}
	}
	rank := func(r honeyant.Replica) int {
		switch {
		case r.Store == n.Replica.Store:
			return 0
		case a.m.IsBucket(r.Store):
			return 2
		}
		return 1
	}
	all = slices.DeleteFunc(all, func(r honeyant.Replica) bool { return r == n.Replica || storeGone(a.m, r.Store) })
	slices.SortStableFunc(all, func(x, y honeyant.Replica) int { return rank(x) - rank(y) })
	return all, nil
}

package maintenance

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// logChecker is an optional method of SyncLogs: see chunk.SyncLogs.Check.
type logChecker interface {
	Check(ctx context.Context, id honeyant.ChunkID, store honeyant.StoreID, done uint64) (last uint64, err error)
}

// sealed is what the stores of a log have said.
type sealed struct {
	best honeyant.StoreID // has the records up to last
	last uint64

	holders []honeyant.StoreID // have a copy, sound or not
	silent  []honeyant.StoreID // may have one
	behind  int                // copies that lack only the last committed record
}

func (s *sealed) offer(store honeyant.StoreID, last uint64) {
	if s.best == 0 || last > s.last {
		s.best, s.last = store, last
	}
}

// lateStores is the error of a replay that waits for stores.
type lateStores struct{ error }

// choose seals a log and finds the copy to replay. Without a sound one it waits for all stores that
// may still have one, unless a person has given them up.
func (r *replayer) choose(ctx context.Context, m *honeyant.Map, l *attempt) (sealed, error) {
	found := r.seal(ctx, m, l)
	switch {
	case found.best != 0, found.behind == len(l.Stores): // that record never reached a store
		return found, nil
	case len(found.silent) > 0 && !l.givenUp:
		return found, lateStores{fmt.Errorf("no answer from %s", placesOf(m, found.silent))}
	case len(found.silent) > 0:
		l.lost = fmt.Sprintf("a person ended the wait for its sync log on %s", placesOf(m, found.silent))
	case len(found.holders) > 0:
		l.lost = "all copies of its sync log are damaged, rolled back or gone"
	default:
		l.lost = "its sync log is on no store any more"
	}
	ctx, cancel := context.WithTimeout(ctx, sealDeadline)
	defer cancel()
	for _, store := range found.holders { // the records before the damage are good
		last, err := r.s.o.SyncLogs.Seal(ctx, l.ID, store)
		if err == nil {
			found.offer(store, last)
		} else if !errors.Is(err, honeyant.Corrupt) && !l.givenUp {
			return found, err
		}
	}
	return found, nil
}

// seal ends a log on its stores, and offers the sound copies. Its writer needs all stores, so one
// is enough to stop it.
func (r *replayer) seal(ctx context.Context, m *honeyant.Map, l *attempt) (found sealed) {
	ctx, cancel := context.WithTimeout(ctx, sealDeadline)
	defer cancel()
	lasts, errs := make([]uint64, len(l.Stores)), make([]error, len(l.Stores))
	grace := time.AfterFunc(sealDeadline, cancel)
	defer grace.Stop()
	var wg sync.WaitGroup
	for i, store := range l.Stores {
		wg.Go(func() {
			if lasts[i], errs[i] = r.check(ctx, l, store); errs[i] == nil {
				grace.Reset(sealGrace)
			}
		})
	}
	wg.Wait()
	for i, store := range l.Stores {
		s, listed := m.Store(store)
		switch err := errs[i]; {
		case err == nil:
			found.offer(store, lasts[i])
		case errors.Is(err, honeyant.Stale):
			found.behind++
		case errors.Is(err, honeyant.Corrupt):
		case errors.Is(err, honeyant.NotExist), !listed, s.State == honeyant.StoreRemoved:
			continue
		default:
			found.silent = append(found.silent, store)
			continue
		}
		found.holders = append(found.holders, store)
	}
	return found
}

func (r *replayer) check(ctx context.Context, l *attempt, store honeyant.StoreID) (last uint64, err error) {
	c, ok := r.s.o.SyncLogs.(logChecker)
	if !ok {
		return r.s.o.SyncLogs.Seal(ctx, l.ID, store)
	}
	if last, err = c.Check(ctx, l.ID, store, l.Done); errors.Is(err, honeyant.Corrupt) && l.first {
		r.s.o.Log.Warn("a copy of a sync log is damaged or rolled back", "store", store, "inode", uint64(l.File.Ino), "error", err)
	}
	return last, err
}

// placesOf names stores and their machines for people.
func placesOf(m *honeyant.Map, stores []honeyant.StoreID) string {
	var places []string
	for _, id := range stores {
		s, _ := m.Store(id)
		n, _ := m.Node(s.Node)
		places = append(places, fmt.Sprintf("%s (store %s)", n.Name, id))
	}
	return strings.Join(places, " and ")
}

package maintenance

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// intentsEvery is how often intents are swept while the metadata change. A call that was given up
// may commit at any later time.
const intentsEvery = time.Minute

// intents gives up the intents that nobody works on. Each would keep its chunk out of its store.
type intents struct {
	s    *Service
	left atomic.Bool // a call has failed since the last sweep began

	mu    sync.Mutex // guards inUse
	inUse map[intentKey]int

	sweeping syncx.Turn // guards the rest
	swept    time.Time
	applied  uint64 // Options.Applied before that sweep
}

type intentKey struct {
	chunk honeyant.ChunkID
	store honeyant.StoreID
}

func newIntents(s *Service) *intents {
	return &intents{s: s, inUse: map[intentKey]int{}, sweeping: syncx.New(1)}
}

// use keeps sweeps away from an intent. Call it before HealBegin, and done after HealEnd. ended
// tells whether both have succeeded.
func (in *intents) use(chunk honeyant.ChunkID, store honeyant.StoreID) (done func(ended bool)) {
	key := intentKey{chunk, store}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.inUse[key]++
	return func(ended bool) {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.inUse[key]--
		if in.inUse[key] == 0 {
			delete(in.inUse, key)
		}
		if !ended {
			in.left.Store(true)
		}
	}
}

func (in *intents) used(key intentKey) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.inUse[key] > 0
}

// sweep gives up what was left, if that is due. Copies may go on meanwhile.
func (in *intents) sweep(ctx context.Context) error {
	if err := in.sweeping.Take(ctx); err != nil {
		return err
	}
	defer in.sweeping.Give()
	applied := in.s.applied()
	idle := applied != 0 && applied == in.applied
	if !in.left.Swap(false) && (idle || time.Since(in.swept) < intentsEvery) {
		return nil
	}
	if err := in.giveUp(ctx); err != nil {
		in.left.Store(true)
		return err
	}
	in.swept, in.applied = time.Now(), applied
	return nil
}

// giveUp names each intent by its number, and so spares one that is begun meanwhile.
func (in *intents) giveUp(ctx context.Context) error {
	list := &meta.ListIntents{Volume: in.s.o.Volume}
	for {
		r, err := meta.Do(ctx, in.s.o.Meta, list)
		if err != nil {
			return err
		}
		var ends errgroup.Group // they share commits
		ends.SetLimit(healAtOnce)
		for _, i := range r.Intents {
			list.After = i.Chunk
			if in.used(intentKey{i.Chunk, i.Store}) {
				continue
			}
			ends.Go(worker.Guard(ctx, func() error {
				return in.s.commit(ctx, &meta.HealEnd{Volume: in.s.o.Volume, Chunk: i.Chunk, Store: i.Store, Intent: i.Intent})
			}))
		}
		if err := ends.Wait(); err != nil {
			return err
		}
		if r.EOF || len(r.Intents) == 0 {
			return nil
		}
	}
}

package maintenance

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/defect"
	"github.com/honeyant/honeyant/internal/util/worker"
	"github.com/honeyant/honeyant/meta"
)

const (
	healAtOnce    = 512              // chunks in progress; most of them wait for their lanes
	giveUpTimeout = 10 * time.Second // for giving up an intent whose copy failed
)

// healer makes every chunk have the replicas its policy wants, no fewer and no more. The fields
// from members on belong to the goroutine of its job.
type healer struct {
	s         *Service
	kinds     atomic.Pointer[kinds] // nil until all chunks were read
	rescan    atomic.Bool
	intents   atomic.Bool  // some that nobody works on may be left
	moving    sync.RWMutex // held for reading while another job has an intent
	claimed   sync.Map     // IDs of the chunks that other jobs are moving
	downloads downloads
	lanes     lanes

	members  string        // who was removed and who not, when metadata were last swept
	policies uint64        // Options.Policies when the kinds were last found to be right
	shape    string        // what of the map their judgement depended on
	judged   time.Time     // when that was made
	judging  time.Duration // and how long it took
	recheck  bool          // the feed may be outdated
	announce bool          // others have not heard of it yet
	outlook  outlook
	speed    speed
	moves    moveRest
}

func newHealer(s *Service) *healer {
	h := &healer{s: s, lanes: lanes{s: s, busy: map[lane]int{}, closed: map[lane]int{}}}
	h.downloads.at = map[suspect]time.Time{}
	h.intents.Store(true)
	return h
}

// claim keeps the healer away from a chunk, whose new copies it would take for surplus.
func (h *healer) claim(id honeyant.ChunkID) (release func()) {
	h.moving.RLock()
	h.claimed.Store(id, nil)
	return func() {
		h.claimed.Delete(id)
		h.moving.RUnlock()
	}
}

// step is one round: look, then work until nothing is left or another look is needed.
func (h *healer) step(ctx context.Context, p *worker.Pace) (bool, error) {
	m := h.s.o.Map()
	if m == nil {
		return false, nil
	}
	if err := h.giveUpIntents(ctx); err != nil {
		return false, err
	}
	if err := h.look(ctx, m, p); err != nil {
		return false, err
	}
	return h.work(ctx, p)
}

// giveUpIntents takes back intents that nobody works on: those of a leader that is no more, or
// whose end could not be committed. No copy of this leader is in progress then.
func (h *healer) giveUpIntents(ctx context.Context) (err error) {
	if !h.intents.Load() || !h.moving.TryLock() {
		return nil
	}
	defer h.moving.Unlock()
	h.intents.Store(false)
	defer func() {
		if err != nil {
			h.intents.Store(true)
		}
	}()
	list := &meta.ListIntents{Volume: h.s.o.Volume}
	for {
		r, err := meta.Do(ctx, h.s.o.Meta, list)
		if err != nil {
			return err
		}
		var ends errgroup.Group // they share commits
		ends.SetLimit(healAtOnce)
		for _, i := range r.Intents {
			ends.Go(defect.Guard(ctx, func() error {
				_, err := meta.Do(ctx, h.s.o.Meta, &meta.HealEnd{Volume: h.s.o.Volume, Chunk: i.Chunk, Store: i.Store, Intent: i.Intent})
				return err
			}))
			list.After = i.Chunk
		}
		if err := ends.Wait(); err != nil {
			return err
		}
		if r.EOF || len(r.Intents) == 0 {
			return nil
		}
	}
}

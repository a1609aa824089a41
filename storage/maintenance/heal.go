package maintenance

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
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
	intents   *intents
	births    *births
	claimed   sync.Map // IDs of the chunks that other jobs are moving
	downloads downloads
	lanes     lanes
	room      trashRoom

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
	h.intents = newIntents(s)
	h.births = newBirths()
	return h
}

// claim keeps the healer away from a chunk, whose new copies it would take for surplus.
func (h *healer) claim(id honeyant.ChunkID) (release func()) {
	h.claimed.Store(id, nil)
	return func() { h.claimed.Delete(id) }
}

// step is one round: look, then work until nothing is left or another look is needed.
func (h *healer) step(ctx context.Context, p *worker.Pace) (bool, error) {
	m := h.s.o.Map()
	if m == nil {
		return false, nil
	}
	if err := h.intents.sweep(ctx); err != nil {
		return false, err
	}
	if err := h.look(ctx, m, p); err != nil {
		return false, err
	}
	return h.work(ctx, p)
}

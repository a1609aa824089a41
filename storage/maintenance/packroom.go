package maintenance

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/placement"
)

// loan is the space that a rewrite takes until the old chunks are deleted.
type loan struct {
	at    time.Time
	bytes int
}

// reclaimTime is how long it takes after DeadDelay until the map shows the space of a dead chunk.
const reclaimTime = 10 * time.Second

// fits reports whether a new chunk of this size may be stored now. A job borrows at most a third of
// the free space, so that programs keep theirs. If it has borrowed nothing, any room will do
// that leaves some for the backup on which the old chunks wait.
func (w *packWriter) fits(policy honeyant.Policy, size int) bool {
	m := w.s.o.Map()
	if m == nil || w.s.keep.stalled() {
		return false
	}
	for len(w.lent) > 0 && time.Since(w.lent[0].at) > w.s.delay(m, w.s.o.DeadDelay)+reclaimTime && !w.s.keep.waitsSince(w.lent[0].at.Add(reclaimTime)) {
		w.lent = w.lent[1:]
	}
	owed := size
	for _, l := range w.lent {
		owed += l.bytes
	}
	if !w.s.keep.off() {
		size += backup.TightRoom * 3 / 2
	}
	copies := policy.On(m).Copies
	targets, _ := placement.Choose(m, policy, copies, placement.Options{Size: int64(size)}) // none: no room
	_, free := placement.Room(m, policy)
	return len(targets) >= copies && (len(w.lent) == 0 || 2*int64(owed) <= free)
}

// awaitRoom waits until a new chunk fits. Dead chunks go sooner meanwhile. It gives up once all
// that was borrowed is back, or if the backups for which that waits do not come.
func (w *packWriter) awaitRoom(ctx context.Context, p *worker.Pace, policy honeyant.Policy, size int) error {
	if w.fits(policy, size) {
		return nil
	}
	for len(w.lent) > 0 && w.s.o.Map() != nil && !w.s.keep.stalled() {
		w.s.cramped.Store(time.Now().UnixNano())
		if err := p.Sleep(ctx, time.Second); err != nil {
			return err
		}
		if w.fits(policy, size) {
			return nil
		}
	}
	if w.s.keep.stalled() {
		return errNoBackup
	}
	return honeyant.E("maintenance.repack", honeyant.NoSpace, "", fmt.Errorf("too few machines are up and have room for %s", human.Size(int64(size))))
}

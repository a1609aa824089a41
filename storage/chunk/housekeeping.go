package chunk

import (
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// After a crash, a store reads all that was written since its last checkpoint. The keeper bounds
// that by making checkpoints, and gives back the space of deleted chunks. It does one piece of work
// at a time. Long work calls pace, so a checkpoint that is due never waits for it to end.

const (
	// maxDebt bounds what a start after a crash reads, in bytes. A large record counts as
	// smallChunk, since only its head is read: 256 seeks.
	maxDebt    = 64 << 20
	maxUnsaved = 32 << 10 // changes of the catalog in memory

	tidyEvery   = 10 * time.Second // while something changes
	reportEvery = 10 * time.Minute
	calmBytes   = 1 << 20 // put or deleted in a tick, up to which the store is at rest
	paceBytes   = 4 << 20 // of background work between two pauses

	// Deletes cause a checkpoint once they have freed freedPart times its size. After a crash
	// before that, the deleted chunks count as used until the next inventory.
	freedPart = 32
)

// housekeeping does the background work of an upgraded store: checkpoints, merges of runs,
// compaction. It sleeps while nothing changes.
type housekeeping struct {
	s    *Store
	wake chan struct{}
	stop chan struct{}

	turn      syncx.Turn // held for any work; guards what follows
	lastRun   uint64
	merged    []*run // still named by the checkpoint on disk
	postponed map[uint64]postponement
	paced     int64     // bytes since the last pause
	resumed   time.Time // the end of that pause
	reported  time.Time

	// Guarded by Store.mu.
	size    int64 // of INDEX
	debt    int64 // see maxDebt
	freed   int64 // bytes deleted since the last checkpoint
	traffic int64 // bytes put or deleted since the last tick
	dirty   bool  // the checkpoint is out of date
	emptied bool  // a segment can go
	blocked bool  // a checkpoint failed: the next one waits for a tick
	ticking bool
}

// Upgrade lets the store use the formats of level 4 from now on, which earlier releases cannot
// read: it packs small chunks, keeps its index on disk, and compacts its segments. Twice is
// harmless. Kinds: NoSpace, Unavailable (failing, closed), Unsupported (read-only store).
func (s *Store) Upgrade() error {
	const op = "chunk.Upgrade"
	if s.upgraded.Load() {
		return nil
	}
	if err := s.begin(op); err != nil {
		return err
	}
	defer s.wg.Done()
	err := s.changeIdentity(op, func(id *identity) (bool, error) {
		id.upgraded = true
		return true, nil
	})
	if err != nil || s.upgraded.Swap(true) {
		return err
	}
	s.mu.Lock()
	s.keeper.dirty = true
	s.mu.Unlock()
	s.deactivate(func(class int, _ *segment) bool { return class == classSmall })
	s.wg.Go(s.keeper.run)
	return nil
}

// note counts a put or a delete of n bytes. Store.mu is held.
func (k *housekeeping) note(n int64) {
	k.debt += min(n, smallChunk)
	k.traffic += max(n, 1)
	k.dirty = true
	if !k.ticking || k.due() {
		k.nudge()
	}
}

func (k *housekeeping) nudge() { wait.Wake(k.wake) }

// due reports whether a checkpoint cannot wait. Store.mu is held.
func (k *housekeeping) due() bool {
	return !k.blocked && (k.debt >= maxDebt || k.s.index.unsaved() >= maxUnsaved || k.size == 0 && k.dirty && k.s.index.count > 0)
}

func (k *housekeeping) run() {
	var tick <-chan time.Time
	for again, ticked := true, false; ; {
		k.turn <- struct{}{}
		k.resumed = time.Now()
		k.report(k.maintain())
		if ticked {
			again = k.tidy()
			tick = nil
		}
		k.turn.Give()
		if again && tick == nil {
			tick = time.After(tidyEvery)
		}
		k.s.mu.Lock()
		k.ticking = again
		if !again && k.traffic > 0 {
			k.nudge()
		}
		k.s.mu.Unlock()
		select {
		case <-k.stop:
			return
		case <-k.wake:
			again = true
			ticked = false
		case <-tick:
			ticked = true
		}
	}
}

func (k *housekeeping) stopped() bool { return wait.Over(k.stop) }

func (k *housekeeping) report(err error) {
	if err != nil && !k.stopped() && k.s.sound() == nil && time.Since(k.reported) >= reportEvery {
		k.reported = time.Now()
		k.s.log.Warn("the store's upkeep is postponed", "error", err)
	}
}

// blame gives the store up if err shows that its disk died, and returns err.
func (k *housekeeping) blame(err error) error {
	if diskDied(err) && !errors.Is(err, honeyant.Unavailable) {
		return k.s.failFile(checkpointName, err)
	}
	return err
}

// maintain does what cannot wait for a tick.
func (k *housekeeping) maintain() error {
	s := k.s
	s.mu.RLock()
	due := k.due() || k.emptied
	s.mu.RUnlock()
	if !due {
		return nil
	}
	return k.flush()
}

// flush makes a checkpoint, and removes the files that it makes needless. Empty segments go even
// without one, since they may be what fills the disk. That only makes a start after a crash slower.
func (k *housekeeping) flush() error {
	s := k.s
	empty, err := k.checkpoint()
	if err := s.sound(); err != nil {
		return err
	}
	if left := s.unlink(empty...); err != nil || left != nil {
		return errors.Join(err, left)
	}
	for rows := range slices.Chunk(s.segments.where(func(r *row) bool { return r.sidecar }), victimsMost) {
		if err := errors.Join(s.dropSidecars(rows...), k.pace(paceBytes)); err != nil {
			return err
		}
	}
	return k.merge()
}

// tidy gives space back, and reports whether there may be more to do at the next tick.
func (k *housekeeping) tidy() bool {
	s := k.s
	s.mu.Lock()
	traffic := k.traffic
	due := k.blocked || k.freed > freedPart*k.size
	k.traffic = 0
	k.blocked = false
	s.mu.Unlock()
	var err error
	if due {
		err = k.flush()
	}
	if traffic < calmBytes && s.sound() == nil {
		s.growToken <- struct{}{}
		err = errors.Join(err, s.giveBack(classLarge))
		<-s.growToken
	}
	for s.sound() == nil && !k.stopped() {
		victims, room := k.pick(traffic < calmBytes)
		if len(victims) == 0 {
			break
		}
		k.report(errors.Join(k.compact(victims, room), k.maintain(), k.merge()))
	}
	k.report(err)
	return s.sound() == nil && (traffic > 0 || err != nil || len(k.postponed) > 0)
}

// pace is called for each n bytes of long work. It leaves the disk to others for half of the time,
// makes the checkpoints that are due, and fails when the store closes.
func (k *housekeeping) pace(n int64) error {
	if k.stopped() {
		return errClosed("chunk.Store")
	}
	k.paced += n
	if k.paced >= paceBytes {
		select {
		case <-time.After(min(time.Since(k.resumed), time.Second)):
		case <-k.stop:
		}
		k.paced = 0
		k.resumed = time.Now()
	}
	k.s.mu.RLock()
	due := k.due()
	k.s.mu.RUnlock()
	if due {
		empty, err := k.checkpoint()
		k.report(err)
		k.s.mu.Lock()
		k.emptied = k.emptied || len(empty) > 0 // the work in progress may be about them
		k.s.mu.Unlock()
	}
	return k.s.sound()
}

// close makes the last checkpoint. It is a hint, so nothing is lost without it.
func (k *housekeeping) close() {
	if k.dirty && k.s.sound() == nil {
		empty, err := k.checkpoint()
		if k.s.sound() == nil {
			err = errors.Join(err, k.s.unlink(empty...))
		}
		if err != nil {
			k.s.log.Warn("no checkpoint written: the next start takes longer", "error", err)
		}
	}
	for _, r := range k.merged {
		_ = r.file.Close() // synced
	}
}

// bytes returns what the index takes on disk. Store.mu is held.
func (k *housekeeping) bytes() int64 {
	n := k.size
	for _, r := range k.s.index.runs {
		n += r.bytes()
	}
	return n
}

package maintenance

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
)

// deletionGuard holds back the deletions that would cost the newest backup a file which nobody has
// changed, and asks for the backup that ends the wait (J11).
//
// A backup takes its number before it copies the state. So one whose number is above the highest
// that was given out at some moment knows all that happened before. No clock decides anything.
type deletionGuard struct {
	s *Service

	// These belong to the goroutine of the job reclaim.
	held *sightings[heldChunk]
	pass heldPass // the present one

	mu        sync.Mutex       // guards the rest
	oldest    time.Time        // since when a chunk has been waiting; zero: none is
	known     honeyant.StoreID // the newest backup knows all stores up to this one
	next      honeyant.StoreID // and those up to this one, if its number is above
	nextAfter uint32
	refused   honeyant.StoreID // a drop waits until this one is known
}

// heldChunk is what is noted of a dead chunk that a backup may need.
type heldChunk struct {
	noted bool
	after uint32 // backups with a higher number do not need it
}

// heldPass is what one pass through the dead chunks has found to wait.
type heldPass struct {
	oldest time.Time
	after  uint32 // of the oldest
}

const (
	// holdPatience is how long chunks may wait for a backup before rewrites stop: each would only
	// take more space.
	holdPatience = 10 * time.Minute
)

var (
	errNoBackup = honeyant.E("maintenance.repack", honeyant.Conflict, "",
		errors.New("old chunks wait for a backup of the metadata; run honeyant backup now"))
	errNewStore = honeyant.E("maintenance.drop", honeyant.Conflict, "",
		errors.New("old copies wait for a backup of the metadata that knows the new stores; run honeyant backup now"))
)

func newDeletionGuard(s *Service) *deletionGuard {
	return &deletionGuard{s: s, held: newSightings[heldChunk](reclaimKept)}
}

// off reports whether nothing is to wait for a backup.
func (k *deletionGuard) off() bool { return k.s.o.Points == nil || k.s.o.Points.GaveWay() }

// ask wants a backup with a number above after.
func (k *deletionGuard) ask(m *honeyant.Map, after uint32, urgent bool) {
	// Just after a restore, it would get a number that the old incarnation may have used.
	if m.Incarnation >= k.s.o.Incarnation && k.s.o.Points.Ask(after, urgent) {
		_ = k.s.group.Wake("backup") // a job that has not started yet runs by itself
	}
}

// begin begins a pass through the dead chunks.
func (k *deletionGuard) begin() {
	k.held.begin()
	k.pass = heldPass{}
}

// holds reports whether a dead chunk must stay, and since when it is known to be dead. backups
// returns their list as of some time after the chunk was seen dead.
func (k *deletionGuard) holds(m *honeyant.Map, id honeyant.ChunkID, use meta.ChunkUse, backups func() (*backup.List, error)) (held bool, since time.Time, _ error) {
	now := time.Now()
	// A record from below level 4 cannot say whether its chunk was rewritten.
	unknown := use.Use == record.UseUnlisted && !use.Rewritten
	if !use.Rewritten && !unknown || k.s.o.Points == nil {
		return false, now, nil
	}
	yields := k.off() || unknown && k.s.o.shortOfSpace(m) // deleting files must free their space
	one := k.held.see(id, now)
	if one == nil {
		return !yields, now, nil // it gets its turn when the others are gone
	}
	list, err := backups()
	if err != nil {
		return true, now, err
	}
	if !one.notes.noted {
		one.notes = heldChunk{noted: true, after: list.Last}
	}
	if yields || outdates(list, one.notes.after) {
		return false, one.since, nil
	}
	if k.pass.oldest.IsZero() || one.since.Before(k.pass.oldest) {
		k.pass = heldPass{one.since, one.notes.after}
	}
	return true, one.since, nil
}

// outdates reports whether no backup up to a number is the newest. 0 was never given out. Recovery
// points do not count: most near stores lack them.
func outdates(list *backup.List, number uint32) bool {
	return number == 0 || list.Newest() != nil && list.Newest().Number > number
}

// end ends a pass. It asks for the backup halfway through DeadDelay, so that one serves many
// rewrites, and is there in time.
func (k *deletionGuard) end(ctx context.Context, m *honeyant.Map) error {
	k.held.end()
	k.mu.Lock()
	k.oldest = k.pass.oldest
	k.mu.Unlock()
	if delay := k.s.delay(m, k.s.o.DeadDelay); !k.pass.oldest.IsZero() && time.Since(k.pass.oldest) >= delay/2 {
		k.ask(m, k.pass.after, delay < k.s.o.DeadDelay)
	}
	_, err := k.knows(ctx, m, highestStore(m))
	return err
}

// waitsSince reports whether a chunk has been waiting for a backup since a time, or for longer.
func (k *deletionGuard) waitsSince(t time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !k.oldest.IsZero() && !k.oldest.After(t)
}

// stalled reports whether backups do not come.
func (k *deletionGuard) stalled() bool { return k.waitsSince(time.Now().Add(-holdPatience)) }

func highestStore(m *honeyant.Map) (highest honeyant.StoreID) {
	for _, s := range m.Stores {
		highest = max(highest, s.ID)
	}
	return highest
}

// knows reports whether the newest backup is sure to know a store of the map. Their IDs only rise,
// so it knows all up to the last one that holds it.
func (k *deletionGuard) knows(ctx context.Context, m *honeyant.Map, store honeyant.StoreID) (bool, error) {
	k.mu.Lock()
	known := k.known
	k.mu.Unlock()
	if store <= known || k.s.o.Points == nil {
		return true, nil
	}
	list, err := backup.Summary(ctx, k.s.o.Meta)
	if err != nil {
		return false, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if outdates(list, k.nextAfter) {
		k.known = max(k.known, k.next)
	}
	if highest := highestStore(m); highest > k.next {
		k.next, k.nextAfter = highest, list.Last
	}
	for _, s := range m.Stores {
		if list.Last == 0 || list.Newest() != nil && list.Newest().In(s.ID) {
			k.known = max(k.known, s.ID)
		}
	}
	return store <= k.known, nil
}

// mayDrop fails unless a restored colony would find one of the copies that stay. It looks into all
// stores that its backup knows, but has no access to others.
func (k *deletionGuard) mayDrop(ctx context.Context, m *honeyant.Map, staying []honeyant.Replica) error {
	if len(staying) == 0 || k.off() {
		return nil
	}
	first := slices.Min(storesOf(staying))
	if known, err := k.knows(ctx, m, first); known || err != nil {
		return err
	}
	k.mu.Lock()
	k.refused = max(k.refused, first)
	after := k.nextAfter
	k.mu.Unlock()
	k.ask(m, after, true)
	return errNewStore
}

// blocksDrops reports whether more moves would only leave more copies.
func (k *deletionGuard) blocksDrops() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.refused > k.known && !k.off()
}

// onlyOn returns the chunks of the newest backup if it would leave with a node, and asks for
// another one. Without a store to take that, the colony is ending.
func (k *deletionGuard) onlyOn(ctx context.Context, m *honeyant.Map, node honeyant.NodeID) (uint64, error) {
	if k.off() {
		return 0, nil
	}
	list, err := backup.Summary(ctx, k.s.o.Meta)
	if err != nil || list.Newest() == nil {
		return 0, err
	}
	newest, here, room := list.Newest(), false, false
	for _, s := range m.Stores {
		stays := s.Node != node && s.Takes() && !s.Far
		if stays && newest.In(s.ID) {
			return 0, nil
		}
		here, room = here || s.Node == node && s.State != honeyant.StoreRemoved && newest.In(s.ID), room || stays
	}
	if !here || !room {
		return 0, nil
	}
	k.ask(m, list.Last, true)
	return uint64(newest.Chunks()), nil
}

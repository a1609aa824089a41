package metacache

import (
	"cmp"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// A program that has seen a late change of a name succeed may take itself for the holder of a lock.
// If another machine has won that name, none of the program's later changes may reach its place.
// The leader applies nothing after such a conflict. Before the next Flush, the program is barred
// and its records are set aside. A change that was on its way is refused where it would enter the
// journal, or leave for the leader.

// ErrNameLost is the cause of a change that is refused because its program has lost a name.
var ErrNameLost = errors.New("the program, or one that started it, lost a name to another machine while this one was silent; start it again")

// fenceLosers fences the authors of the batch's records that lost their names.
func (fl *flusher) fenceLosers(s *session.Session, batch []*record, conflicts []meta.Conflict) {
	var losers []fence.Authors
	cleaners := map[uint32]bool{}
	for _, k := range conflicts {
		if !k.Lost {
			continue
		}
		r := batch[k.Index]
		by := r.origin.Authors
		if _, known := cleaners[by.Process()]; !known || !k.Needless {
			cleaners[by.Process()] = k.Needless && fl.cleanedUp(r)
		}
		if cleaners[by.Process()] {
			by = by.Alone()
		}
		losers = append(losers, by)
	}
	if len(losers) == 0 || fl.o.LoseNames == nil || !fl.o.LoseNames(losers) {
		return
	}
	fl.mu.Lock()
	for _, k := range conflicts {
		// These inodes have no name outside /.conflicts, so they need no copy.
		if r := batch[k.Index]; k.Dir != 0 && k.Copy == 0 && r.rec.Op.Code() != meta.CodeLink && !r.linked {
			fl.copies.add(cmp.Or(r.rec.Ino, r.premise.Subject.Ino))
		}
	}
	for _, r := range fl.journal.after(batch[len(batch)-1]) {
		r.fenced = r.fenced || !cleaners[r.origin.Authors.Process()] && fl.o.byLoser(r.rec.Op, r.origin.Authors)
	}
	fl.mu.Unlock()
	fl.setFencedAside(s, honeyant.E("volume.Fence", honeyant.Unavailable, "", ErrNameLost))
	fl.o.SetLosersAside()
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if !s.Over() { // else they also serve the session's end
		clear(fl.copies)
	}
}

// cleanedUp reports whether the author of a removal has ended, and has only removed names since, as
// rm does. It has then got what it wanted. Its other removals stand, and its script is no loser.
// That needs bulk work: `rm job && work` claims a job.
func (fl *flusher) cleanedUp(r *record) bool {
	by := r.origin.Authors
	if !by.Ended() {
		return false
	}
	fl.mu.Lock()
	defer fl.mu.Unlock()
	bulk := r.bulk
	for _, later := range fl.journal.after(r) {
		if later.origin.Authors.Process() != by.Process() {
			continue
		}
		if !isRemoval(later.rec.Op) {
			return false
		}
		bulk = bulk || later.bulk
	}
	return bulk
}

// byLoser reports whether the author of a change has lost a name before it.
func (o *Options) byLoser(op meta.Op, by fence.Authors) bool {
	var written honeyant.Ino
	if commit, ok := op.(*meta.Commit); ok {
		written = commit.Ino
	}
	return o.NameLost != nil && o.NameLost(written, by)
}

// refuseLoser returns the error for a loser's change. The kind for buffered bytes is that of any
// other conflict, which sends them to a copy. The caller of an append still waits.
func (o *Options) refuseLoser(op meta.Op, by fence.Authors) error {
	if !o.byLoser(op, by) || InodeOf(op) == 0 || op.Code() == meta.CodeEndLog {
		return nil
	}
	if commit, ok := op.(*meta.Commit); ok && !commit.Append {
		return honeyant.E("volume.Fence", honeyant.Exist, "", ErrNameLost)
	}
	return honeyant.E("volume.Fence", honeyant.Unavailable, "", ErrNameLost)
}

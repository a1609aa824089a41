package metacache

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	keys "github.com/honeyant/honeyant/meta/record"
)

// A silent machine can lose its leases while its journal still has changes (doc/internals/late.md).
// Such records go to the leader with their premises: the state that they were made on. The leader
// applies one only if that still holds, and otherwise reports a conflict. The held state of their
// inodes is given up, since it may no longer be true.

// ErrConflict is the cause of a change that did not take effect because of another machine's.
var ErrConflict = errors.New("another machine changed it while this one was silent; see `honeyant losses`")

// unleased returns the records that are known to lack a lease.
func (fl *flusher) unleased(batch []*record) (some []*record) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	lost := func(t keys.Touched) bool { return fl.held.unleased[t.Ino] }
	for _, r := range batch {
		if r.copy != nil || r.aside || r.seq <= fl.journal.carried || slices.ContainsFunc(r.touched, lost) {
			some = append(some, r)
		}
	}
	return some
}

// distrust returns the leases on the records' inodes, since the leader's result may differ from the
// held state.
func (fl *flusher) distrust(s *session.Session, records []*record) {
	fl.mu.Lock()
	fresh := fl.returner.markUnleased(s, fl.inodesOf(records))
	fl.mu.Unlock()
	if len(fresh) > 0 {
		fl.returner.startReturn(s, fresh)
	}
}

// lateFlush returns the Flush of a batch with its premises.
func (fl *flusher) lateFlush(s *session.Session, batch []*record) *meta.Flush {
	op := &meta.Flush{Volume: fl.o.Volume, LowWater: s.Chunks.LowWater()}
	fl.mu.Lock()
	defer fl.mu.Unlock()
	subjects := map[honeyant.Ino]bool{} // a commit to a copy is pending for no inode
	for _, r := range fl.journal.records {
		if r.premise != nil {
			subjects[r.premise.Subject.Ino] = true
		}
	}
	fl.unagreed.prune(func(ino honeyant.Ino) bool { return subjects[ino] || fl.o.Files.InUse(ino) })
	for _, r := range batch {
		fl.unagreed.stamp(r)
		rec := r.rec
		premise := *r.premise
		premise.Awaited = r.awaited
		if premise.Name == "" {
			premise.Dir, premise.Name = fl.o.NameOf(premise.Subject.Ino)
		}
		commit, _ := rec.Op.(*meta.Commit)
		switch {
		case r.copy != nil && r.copy.ino != 0:
			rec.Op = meta.Redirect(rec.Op, r.copy.ino)
			premise = meta.Premise{}
		case commit != nil && r.seq <= fl.journal.carried && r.seq > fl.spared:
			rec.Op = meta.Redirect(commit, commit.Ino) // without the old session's sync log
		}
		op.Records = append(op.Records, rec)
		op.Premises = append(op.Premises, premise)
	}
	return op
}

// conflictsOf returns the conflicts among the decided records. It takes them out of refused. A
// record of an earlier process counts as refused instead.
func conflictsOf(batch []*record, reply *meta.FlushReply, refused map[*record]honeyant.Kind) (some []meta.Conflict) {
	all := reply.Conflicts
	if reply.Conflict != nil {
		all = []meta.Conflict{*reply.Conflict}
		all[0].Index = uint32(len(batch) - 1)
		last := batch[len(batch)-1] // this leader does not say why it has left a removal out
		all[0].Lost = mayLock(last.rec.Op) && !isRemoval(last.rec.Op) && !last.awaited && !last.aside
	}
	for _, k := range all {
		switch {
		case int(k.Index) >= len(batch):
		case batch[k.Index].premise != nil:
			delete(refused, batch[k.Index])
			some = append(some, k)
		case !k.Needless:
			refused[batch[k.Index]] = honeyant.Conflict
		}
	}
	return some
}

// notice is what a file learns of a conflict: see Options.Conflict.
type notice struct {
	loss session.Loss
	kept *Copy
}

// resolveAll adapts the journal to the conflicts of a batch, and tells their files.
func (fl *flusher) resolveAll(s *session.Session, batch []*record, conflicts []meta.Conflict) {
	if len(conflicts) == 0 {
		return
	}
	fl.mu.Lock()
	if fl.held.owner != s {
		fl.mu.Unlock()
		return
	}
	// To keep both versions, the leader has changed directories that this session may hold.
	stale := fl.returner.markUnleased(s, fl.freezeLeases())
	var notices []notice
	for n := range conflicts {
		notices = append(notices, fl.resolve(batch[conflicts[n].Index], &conflicts[n])...)
	}
	fl.mu.Unlock()
	for _, k := range conflicts {
		if r := batch[k.Index]; r.awaited && r.request != 0 { // its caller tries again at the leader
			fl.requests.undo(r.request)
		}
	}
	for _, n := range notices {
		fl.o.Conflict(n.loss, n.kept)
	}
	fl.fenceLosers(s, batch, conflicts)
	if len(stale) > 0 {
		fl.returner.startReturn(s, stale)
	}
}

// resolve adapts the later records to the conflict of r, as the leader has done within the batch.
// It returns what their files must learn. mu is held.
func (fl *flusher) resolve(r *record, k *meta.Conflict) (notices []notice) {
	told := r.copy != nil
	r.skipped = true
	for _, t := range r.touched {
		if fl.held.unleased[t.Ino] {
			fl.held.diverged[t.Ino] = true
		}
	}
	if told && k.Copy == 0 { // a conflict of the copy
		return nil
	}
	if k.Copy != 0 || k.Exposed {
		r.copy = cmp.Or(r.copy, new(Copy))
		r.copy.ino = k.Copy
	}
	later := fl.journal.after(r)
	was := *r.premise
	was.Awaited = r.awaited
	for _, next := range later {
		if next.premise == nil || !k.Follow(&r.rec, &was, &next.rec, next.premise) {
			continue
		}
		next.copy = cmp.Or(next.copy, r.copy)
		next.copy.ino = cmp.Or(next.copy.ino, k.Copy)
	}
	if told || r.aside || r.awaited || k.Needless {
		return nil
	}
	fl.revive(r)
	fl.lost.Add(1)
	for _, l := range lossesOf([]*record{r}) {
		notices = append(notices, notice{l, r.copy})
	}
	if mk, ok := r.rec.Op.(*meta.Make); ok && mk.Mode&honeyant.ModeType == honeyant.ModeDir {
		notices = append(notices, placedIn(r.rec.Ino, later)...)
	}
	return notices
}

// after returns the records that follow r. mu is held.
func (j *journal) after(r *record) []*record {
	n, _ := slices.BinarySearchFunc(j.records, r.seq+1, func(other *record, seq uint64) int { return cmp.Compare(other.seq, seq) })
	return j.records[n:]
}

// placedIn returns a notice for each inode to which the records give a name below a directory that
// has gone aside. Those changes are applied, but not at their paths.
func placedIn(top honeyant.Ino, records []*record) (notices []notice) {
	inside := map[honeyant.Ino]bool{top: true}
	for _, r := range records {
		if r.premise == nil || r.rec.Op.Code() != meta.CodeMake && !namesFile(r.rec.Op) {
			continue
		}
		names := namedBy(r.rec.Op)
		if to := names[len(names)-1]; inside[to.ino] {
			ino := cmp.Or(r.rec.Ino, r.premise.Subject.Ino)
			inside[ino] = true
			notices = append(notices, notice{loss: session.Loss{Ino: ino, Dir: to.ino, Name: to.name, Changes: 1}})
		}
	}
	return notices
}

// CommitAside adds a commit to the journal that goes to a copy of its file. was is the file as this
// machine knew it. It returns Fenced if the session is over.
func (fl *flusher) CommitAside(s *session.Session, op *meta.Commit, was meta.Seen, to *Copy) error {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if fl.held.owner != s || s.Over() {
		return honeyant.E("volume.Flush", honeyant.Fenced, "", meta.ErrExpired)
	}
	// It names no inode, so that no later process applies it to the original.
	r := fl.journal.newRecord(s, meta.Local{Op: meta.Redirect(op, 0), Now: honeyant.TimeOf(time.Now())}, nil)
	r.premise = &meta.Premise{Subject: was, Broken: true, Fenced: to.fenced}
	r.copy = to
	fl.journal.notes.record(r, nil, 0)
	fl.journal.push(r)
	fl.journal.wantAll()
	return nil
}

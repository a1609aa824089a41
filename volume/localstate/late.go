package localstate

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/session"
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
	lost := func(t meta.Touched) bool { return fl.held.unleased[t.Ino] }
	for _, r := range batch {
		if r.copy != nil || r.seq <= fl.journal.carried || slices.ContainsFunc(r.touched, lost) {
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
	for _, r := range batch {
		rec := r.rec
		premise := *r.premise
		premise.Awaited = r.awaited
		premise.Dir, premise.Name = fl.o.NameOf(premise.Subject.Ino)
		commit, _ := rec.Op.(*meta.Commit)
		switch {
		case r.copy != nil && r.copy.ino != 0:
			rec.Op = meta.Redirect(rec.Op, r.copy.ino)
			premise = meta.Premise{}
		case commit != nil && r.seq <= fl.journal.carried:
			rec.Op = meta.Redirect(commit, commit.Ino) // without the old session's sync log
		}
		op.Records = append(op.Records, rec)
		op.Premises = append(op.Premises, premise)
	}
	return op
}

// resolve adapts the journal to the conflict of a record, and tells its file.
func (fl *flusher) resolve(s *session.Session, r *record, k *meta.Conflict) {
	ino := cmp.Or(r.rec.Ino, r.premise.Subject.Ino)
	fl.mu.Lock()
	if fl.held.owner != s {
		fl.mu.Unlock()
		return
	}
	told := r.copy != nil
	r.skipped = true
	if k.Copy != 0 {
		r.copy = cmp.Or(r.copy, new(Copy))
		r.copy.ino = k.Copy
	}
	for _, later := range fl.journal.records {
		if later.seq > r.seq && later.premise != nil && !told {
			later.follow(r, ino, k)
		}
	}
	// To keep both versions, the leader has changed directories that this session may hold.
	stale := fl.returner.markUnleased(s, fl.freezeLeases())
	for _, t := range r.touched {
		if fl.held.unleased[t.Ino] {
			fl.held.diverged[t.Ino] = true
		}
	}
	fl.mu.Unlock()
	switch {
	case r.awaited: // its caller tries again at the leader
		if r.request != 0 {
			fl.requests.undo(r.request)
		}
	case !told:
		fl.lost.Add(1)
		for _, l := range lossesOf([]*record{r}) {
			fl.o.Conflict(l, r.copy)
		}
	}
	if len(stale) > 0 {
		fl.returner.startReturn(s, stale)
	}
}

// follow adapts a record to the conflict of an earlier one about the inode ino. mu is held.
func (r *record) follow(earlier *record, ino honeyant.Ino, k *meta.Conflict) {
	p := r.premise
	for _, seen := range []*meta.Seen{&p.Subject, &p.Target} {
		if slices.ContainsFunc(earlier.touched, func(t meta.Touched) bool { return t.Ino == seen.Ino }) {
			seen.Version = 0 // another machine's change may have led to the same number
		}
	}
	switch {
	case p.Subject.Ino != ino:
	case k.Copy != 0:
		p.Broken = true
		if !changesName(r.rec.Op) {
			r.copy = earlier.copy
		}
	case k.Dir == 0:
		if namesFile(earlier.rec.Op) && !earlier.awaited && r.rec.Op.Code() == meta.CodeUnlink {
			p.Broken = true // after that conflict, it could remove the file's last name
		}
	default:
		names := namedBy(earlier.rec.Op)
		if namedBy(r.rec.Op)[0] == names[len(names)-1] {
			r.rec.Op = withSource(r.rec.Op, named{k.Dir, k.Name})
		}
	}
}

// withSource returns a copy of a removal or a rename that acts on the name n.
func withSource(op meta.Op, n named) meta.Op {
	switch o := op.(type) {
	case *meta.Unlink:
		other := *o
		other.Parent = n.ino
		other.Name = n.name
		return &other
	case *meta.Rmdir:
		other := *o
		other.Parent = n.ino
		other.Name = n.name
		return &other
	case *meta.Rename:
		other := *o
		other.OldParent = n.ino
		other.OldName = n.name
		return &other
	}
	return op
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
	r.premise = &meta.Premise{Subject: was, Broken: true}
	r.copy = to
	fl.journal.notes.record(r, nil, 0)
	fl.journal.push(r)
	fl.journal.wantAll()
	return nil
}

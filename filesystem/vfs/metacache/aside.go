package metacache

import (
	"cmp"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// A fenced change must not reach its place, but its bytes were accepted and must be kept. So its
// record is rewritten: it names inode 0 in the place of each inode that no fenced record has made.
// Such a record cannot be applied, also not from the ledger. The leader treats it as a conflict,
// and keeps its file in /.conflicts. Records that have no data to keep are left out here.

// CopyOf returns the copy that takes a file's fenced bytes.
func (fl *flusher) CopyOf(ino honeyant.Ino) *Copy {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	return fl.copies.of(ino)
}

// copies says where the fenced changes of each inode go. One that a fenced record has made is its
// own copy.
type copies map[honeyant.Ino]*Copy

func (c copies) of(ino honeyant.Ino) *Copy {
	if c[ino] == nil {
		c[ino] = &Copy{fenced: true}
	}
	return c[ino]
}

func (c copies) add(made honeyant.Ino) { c.of(made).ino = made }

func (c copies) made(ino honeyant.Ino) bool { return ino != 0 && c[ino] != nil && c[ino].ino == ino }

// inside returns the directory if a fenced record has made it, else 0.
func (c copies) inside(dir honeyant.Ino) honeyant.Ino {
	if c.made(dir) {
		return dir
	}
	return 0
}

// setFencedAside rewrites or removes the fenced records and those that build on them, and tells
// their files. No Flush is in flight.
func (fl *flusher) setFencedAside(s *session.Session, cause error) {
	fl.mu.Lock()
	kept, left := fl.divert(s)
	fl.mu.Unlock()
	explain := func(ino honeyant.Ino) error {
		return honeyant.E("volume.Flush", honeyant.Unavailable, fmt.Sprintf("inode %d", ino), cause)
	}
	for ino, l := range lossesOf(kept) {
		l.Err = explain(ino)
		fl.o.SetAside(l, fl.CopyOf(ino))
	}
	fl.lost.Add(uint64(len(kept)))
	fl.tellWith(left, cause, func(l session.Loss) {
		fl.o.SetAside(session.Loss{Ino: l.Ino, Err: l.Err}, fl.CopyOf(l.Ino))
		fl.o.LeftOut(l)
	})
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if fl.held.owner != s || len(left) == 0 {
		return
	}
	for _, r := range left {
		fl.journal.settle(s, r)
	}
	fl.journal.takeOff(0)
}

// divert rewrites the records that are kept, and marks the others as lost. mu is held.
func (fl *flusher) divert(s *session.Session) (kept, left []*record) {
	if fl.held.owner != s {
		return nil, nil
	}
	t := tainted{map[honeyant.Ino]bool{}, map[named]bool{}}
	for n, r := range fl.journal.records {
		if r.lost || r.aside || r.skipped || !r.fenced && !t.concerns(r) {
			continue
		}
		t.addFenced(fl.held.shadow, r)
		for _, touched := range r.touched {
			fl.held.shadow.Leave(touched.Ino)
			if fl.held.unleased[touched.Ino] {
				fl.held.diverged[touched.Ino] = true
			}
		}
		// A waiting caller tries again, and the leader replays passes from their sync log.
		keep := !r.awaited && n >= fl.journal.passes && r.seq > fl.spared && r.premise != nil
		if keep && fl.copies.rewrite(r) {
			r.aside = true
			r.premise.Fenced = true
			fl.revive(r)
			fl.journal.notes.rewrite(r)
			kept = append(kept, r)
		} else {
			r.lost = true
			r.refused = true
			left = append(left, r)
		}
	}
	return kept, left
}

// addFenced is add without the shadow, which no longer has the inodes of an expired session.
func (t *tainted) addFenced(s *meta.Shadow, r *record) {
	if r.premise == nil {
		t.add(s, r)
		return
	}
	for _, n := range namedBy(r.rec.Op) {
		t.names[n] = true
	}
	t.inos[r.rec.Ino] = true
	for _, seen := range []meta.Seen{r.premise.Subject, r.premise.Target} {
		if seen.Mode&honeyant.ModeType != honeyant.ModeDir {
			t.inos[seen.Ino] = true
		}
	}
}

// rewrite lets a record change only copies. It returns false if there is nothing to keep.
func (c copies) rewrite(r *record) bool {
	p := r.premise
	switch op := r.rec.Op.(type) {
	case *meta.Make:
		c.rewriteMake(r, *op)
	case *meta.Link, *meta.Unlink, *meta.Rmdir, *meta.Rename:
		if !c.made(p.Subject.Ino) {
			return false
		}
		names := namedBy(op)
		p.Dir = names[len(names)-1].ino
		p.Name = names[len(names)-1].name
		r.rec.Op = c.confine(op)
	default:
		return c.rewriteChange(r)
	}
	return true
}

func (c copies) rewriteMake(r *record, op meta.Make) {
	c.add(r.rec.Ino)
	if c.made(op.Parent) {
		return
	}
	if op.Unnamed {
		op.Unnamed = false
		op.Name = "file"
	}
	r.premise.Subject = meta.Seen{Ino: r.rec.Ino, Named: true}
	r.premise.Dir = op.Parent
	r.premise.Name = op.Name
	op.Parent = 0
	r.rec.Op = &op
}

// confine returns a change of names that names no directory outside the copies.
func (c copies) confine(op meta.Op) meta.Op {
	switch o := op.(type) {
	case *meta.Link:
		other := *o
		other.Parent = c.inside(o.Parent)
		return &other
	case *meta.Unlink:
		other := *o
		other.Parent = c.inside(o.Parent)
		return &other
	case *meta.Rmdir:
		other := *o
		other.Parent = c.inside(o.Parent)
		return &other
	case *meta.Rename:
		other := *o
		other.OldParent = c.inside(o.OldParent)
		other.NewParent = c.inside(o.NewParent)
		return &other
	}
	return op
}

// rewriteChange is rewrite for bytes and attributes. Attributes alone are worth no copy.
func (c copies) rewriteChange(r *record) bool {
	p := r.premise
	if c.made(p.Subject.Ino) {
		return true
	}
	to := cmp.Or(r.copy, c[p.Subject.Ino])
	if !meta.ChangesData(r.rec.Op) && (to == nil || !to.begun) {
		return false
	}
	r.copy = cmp.Or(to, c.of(p.Subject.Ino))
	r.copy.begun = true
	r.rec.Op = meta.Redirect(r.rec.Op, 0)
	p.Broken = true
	p.Subject.Named = true // it may have been about to get a name
	return true
}

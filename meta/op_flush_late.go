package meta

import (
	"cmp"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// Conflict tells what became of a late record whose premise did not hold. The zero value means that
// it was left out. The Flush ends there, so that the session can adapt its later records.
type Conflict struct {
	Dir  honeyant.Ino // if set, the session's version has this name
	Name string
	Copy honeyant.Ino // if set, that version is a new file
}

func (k *Conflict) fields(c *wire.Codec) {
	wire.Uint(c, &k.Dir)
	c.String(&k.Name, honeyant.MaxName)
	wire.Uint(c, &k.Copy)
}

func (o *Flush) late() bool { return len(o.Premises) > 0 }

// underLeases reports whether op is a Flush that needs exclusive leases, and so waits for nobody.
func underLeases(op Op) bool {
	flush, ok := op.(*Flush)
	return ok && !flush.late()
}

// lateRecord is record for a late Flush.
func (f *flushing) lateRecord(r *JournalRecord, p *Premise) (why honeyant.Kind, ok bool, conflict *Conflict) {
	_, isMake := r.Op.(*Make)
	refuse := func(why honeyant.Kind) (honeyant.Kind, bool, *Conflict) {
		f.refuse(r, isMake, []OpenFile{{Volume: f.v, Ino: cmp.Or(p.Subject.Ino, honeyant.RootIno)}}, why)
		return why, false, nil
	}
	if !f.allowed(r.Op) || isMake && !f.fresh(r.Ino) {
		return refuse(honeyant.Invalid)
	}
	if why, bad := f.poisoned[cmp.Or(p.Subject.Ino, r.Ino)]; bad {
		return refuse(why)
	}
	late := &lateChange{v: f.v, op: r.Op, ino: r.Ino, premise: p}
	err := f.try(r, late.apply)
	switch {
	case err == nil:
		f.note(nil, r.Ino, isMake)
		return 0, true, nil
	case errors.Is(err, honeyant.ReadOnly): // fenced by an owner
		return refuse(honeyant.ReadOnly)
	case p.Awaited:
		return honeyant.Conflict, false, &Conflict{}
	}
	for _, remedy := range late.remedies() {
		late.kept = Conflict{}
		if f.try(r, remedy) == nil {
			f.note(nil, r.Ino, isMake)
			return honeyant.Conflict, false, &late.kept
		}
	}
	return refuse(honeyant.KindOf(err))
}

// A step is evaluated in the place of a record's operation.
type step func(*Tx) (Reply, error)

type replacedOp struct {
	Op
	by step
}

func (o replacedOp) eval(tx *Tx) (Reply, error) {
	tx.op = o.Op
	return o.by(tx)
}

// try makes all changes of a step, or none. Either way the Flush has read what the step read: a
// verdict must wait for the journals of other sessions.
func (f *flushing) try(r *JournalRecord, by step) error {
	sub := f.begin(r)
	reply, changes, err := evaluate(sub, replacedOp{r.Op, by})
	for _, file := range sub.read.files {
		f.tx.read.note(record.InoKey(record.TabInode, file.Volume, file.Ino))
	}
	if err == nil {
		f.accept(reply, changes)
	}
	return err
}

// lateChange is one record of a late Flush.
type lateChange struct {
	v       honeyant.VolumeID
	op      Op
	ino     honeyant.Ino // that a Make creates
	premise *Premise
	kept    Conflict
}

// apply makes the change if its premise holds.
func (l *lateChange) apply(tx *Tx) (Reply, error) {
	dir, _ := l.name()
	var subject, parent Inode
	was := &l.premise.Subject
	gone := was.Ino != 0 && !tx.loadInode(l.v, was.Ino, &subject)
	if dir != 0 {
		tx.loadInode(l.v, dir, &parent)
	}
	removal := l.op.Code() == CodeUnlink || l.op.Code() == CodeRmdir
	switch owners := (trees{tx, l.v}); {
	case !owners.admits(&subject) || !owners.admits(&parent):
		return nil, honeyant.ReadOnly
	case removal && subject.Attr.Nlink == 0 && !l.premise.Awaited: // both machines have deleted it
		return &Done{}, nil
	case gone && !was.Named && dir == 0: // the session itself had deleted it
		return &Done{}, nil
	case !(premises{tx, l.v}).hold(l.premise, l.op):
		return nil, honeyant.Conflict
	}
	return l.op.eval(tx)
}

// name returns the name that the change makes or removes, if any.
func (l *lateChange) name() (dir honeyant.Ino, name string) {
	switch o := l.op.(type) {
	case *Make:
		return o.Parent, o.Name
	case *Link:
		return o.Parent, o.Name
	case *Rename:
		return o.NewParent, o.NewName
	case *Unlink:
		return o.Parent, o.Name
	case *Rmdir:
		return o.Parent, o.Name
	}
	return 0, ""
}

// remedies lists what can be done about a conflict, the best first.
func (l *lateChange) remedies() []step {
	switch o := l.op.(type) {
	case *Make:
		return []step{l.nameAside}
	case *Link, *Rename:
		return []step{l.nameAside, l.leaveOut}
	case *Commit:
		return []step{l.copyWhole, l.copyWritten}
	case *SetAttr:
		if o.Valid&SetSize != 0 {
			return []step{l.copyWhole, l.copyWritten}
		}
	}
	return []step{l.leaveOut}
}

package meta

import (
	"cmp"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

func (o *Flush) late() bool { return len(o.Premises) > 0 }

// underLeases reports whether op is a Flush that needs exclusive leases, and so waits for nobody.
func underLeases(op Op) bool {
	flush, ok := op.(*Flush)
	return ok && !flush.late()
}

// decideLate evaluates record n of a late Flush, and enters the result in the reply.
func (f *flushing) decideLate(o *Flush, n int, reply *FlushReply) {
	r, p := o.Records[n], o.Premises[n]
	f.settled.adapt(&r, &p)
	k, err := f.lateRecord(&r, &p)
	switch {
	case errors.Is(err, errAfterLoss):
		reply.Rest = true
		return
	case err != nil:
		reply.refuse(n, honeyant.KindOf(err))
	case k == nil:
	case f.tx.Level < feature.Conflicts:
		reply.refuse(n, honeyant.Conflict)
		reply.Conflict, reply.Rest = k, true
	default:
		k.Index, k.Name = uint32(n), ""
		reply.Conflicts = append(reply.Conflicts, *k)
		f.settled.add(k, &r, &p)
	}
	if len(reply.Conflicts) == 0 {
		return
	}
	reply.Decided = uint32(n + 1)
	const nextEntry = 48 // bytes
	replyFull := (k != nil || err != nil) && len(f.tx.Level.Marshal(reply.Fields)) > MaxStoredReply-nextEntry
	reply.Rest = replyFull || len(f.tx.changes) > maxFlushTouched/2 || f.bytes > MaxOpSize/2
}

// errAfterLoss ends a Flush before a change that the loser of a name may have made.
var errAfterLoss = errors.New("the session must first learn of a lost name")

// lateRecord is record for a late Flush. It returns nothing if the record is applied.
func (f *flushing) lateRecord(r *JournalRecord, p *Premise) (*Conflict, error) {
	_, isMake := r.Op.(*Make)
	refuse := func(why honeyant.Kind) (*Conflict, error) {
		f.refuse(r, isMake, []lease.OpenFile{{Volume: f.v, Ino: cmp.Or(p.Subject.Ino, honeyant.RootIno)}}, why)
		return nil, why
	}
	if !f.allowed(r.Op) || isMake && !f.fresh(r.Ino) {
		return refuse(honeyant.Invalid)
	}
	if why, bad := f.poisoned[cmp.Or(p.Subject.Ino, r.Ino)]; bad {
		return refuse(why)
	}
	late := &lateChange{v: f.v, op: r.Op, ino: r.Ino, premise: p, barred: f.settled.bars(r, p)}
	err := f.try(r, late.apply)
	switch {
	case err == nil && late.verdict.Needless:
		return &late.verdict, nil
	case err == nil:
		f.note(nil, r.Ino, isMake)
		return nil, nil
	case errors.Is(err, errAfterLoss):
		return nil, err
	case errors.Is(err, honeyant.ReadOnly): // fenced by an owner
		if p.Awaited || f.tx.Level < feature.Conflicts {
			return refuse(honeyant.ReadOnly)
		}
		p.Fenced = true
	case p.Awaited:
		return &Conflict{}, nil
	}
	for _, remedy := range late.remedies() {
		late.kept = late.verdict
		if f.try(r, remedy) == nil {
			f.note(nil, r.Ino, isMake)
			return &late.kept, nil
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
	barred  bool     // it must not be applied in this Flush
	verdict Conflict // what apply has found
	kept    Conflict // the same with what a remedy has done
}

// apply makes the change if its premise holds.
func (l *lateChange) apply(tx *Tx) (Reply, error) {
	dir, _ := l.name()
	var subject, parent record.Inode
	p, was := l.premise, &l.premise.Subject
	gone := was.Ino != 0 && !tx.loadInode(l.v, was.Ino, &subject)
	if dir != 0 {
		tx.loadInode(l.v, dir, &parent)
	}
	judges := tx.Level >= feature.Conflicts
	losable := judges && !p.Awaited && !p.Fenced && dir != 0
	removal := l.op.Code() == CodeUnlink || l.op.Code() == CodeRmdir
	switch owners := (trees{tx, l.v}); {
	case !(judges && p.Broken) && (!owners.admits(&subject) || !owners.admits(&parent)):
		return nil, honeyant.ReadOnly
	case removal && subject.Attr.Nlink == 0 && !p.Awaited: // both machines have deleted it
		// An unlink can claim a job, but nobody has won a name whose directory is gone too.
		claim := l.op.Code() == CodeUnlink && parent.Attr.Nlink > 0
		l.verdict = Conflict{Lost: losable && claim, Needless: losable}
		return &Done{}, nil
	case gone && !was.Named && dir == 0: // the session itself had deleted it
		return &Done{}, nil
	}
	// The verdict comes first, since an operation that fails may leave changes behind.
	verdict := Conflict{Lost: losable && l.lostName(tx, &parent), Exposed: judges && l.exposes(&subject)}
	reply, err := Reply(nil), error(honeyant.Conflict)
	if (premises{tx, l.v}).hold(p, l.op) {
		reply, err = l.op.eval(tx)
	}
	// The remedy for a rename takes the file from its place, so it is barred as well.
	moves := l.op.Code() == CodeRename && !p.Awaited && !p.Fenced
	if l.barred && (err == nil || moves) {
		return nil, errAfterLoss
	}
	if err != nil {
		l.verdict = verdict
	}
	return reply, err
}

// lostName reports whether a change that conflicts may have taken or released a lock, which another
// machine has won. Nobody has won a name in a directory that is gone.
func (l *lateChange) lostName(tx *Tx, parent *record.Inode) bool {
	now, p := premises{tx, l.v}, l.premise
	there := now.at(l.name())
	switch o := l.op.(type) {
	case *Make:
		return there != 0 && (o.Exclusive || o.Mode&honeyant.ModeType != honeyant.ModeFile)
	case *Unlink, *Rmdir:
		return there != p.Subject.Ino
	case *Rename:
		// A rename that replaces any file succeeds for everybody, so only its source can be won.
		replaces := !o.NoReplace && !o.Exchange && p.Subject.Mode&honeyant.ModeType != honeyant.ModeDir
		return parent.Attr.Nlink > 0 && (!replaces && there != p.Target.Ino || now.at(o.OldParent, o.OldName) != p.Subject.Ino)
	}
	return there != 0
}

// exposes reports whether users can read a file whom a chmod that conflicts was to keep out.
func (l *lateChange) exposes(file *record.Inode) bool {
	o, ok := l.op.(*SetAttr)
	return ok && o.Valid&SetMode != 0 && !l.premise.Broken && file.Attr.IsFile() && file.Attr.Mode&^o.Mode&0o044 != 0
}

// name returns the name that the change makes or removes, if any.
func (l *lateChange) name() (dir honeyant.Ino, name string) { return nameOf(l.op) }

func nameOf(op Op) (dir honeyant.Ino, name string) {
	switch o := op.(type) {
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

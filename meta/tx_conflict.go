package meta

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta/record"
)

// In a conflict the other machine's change stands, since it may have been synced. The late version
// goes to /.conflicts, and the record of losses says so. It has none of the other machine's bytes.

// nameAside gives a file a name among the conflicts, instead of the one that is taken.
func (l *lateChange) nameAside(tx *Tx) (Reply, error) {
	ino, owner := l.premise.Subject.Ino, l.premise.Subject.UID
	if o, ok := l.op.(*Make); ok {
		ino, owner = l.ino, o.UID
	}
	_, name := l.name()
	if err := l.chooseName(tx, owner, ino, name, "the late version is"); err != nil {
		return nil, err
	}
	dir, name := l.kept.Dir, l.kept.Name
	switch o := l.op.(type) {
	case *Make:
		aside := *o
		aside.Parent, aside.Name, aside.Exclusive = dir, name, true
		tx.NewIno = ino
		return aside.eval(tx)
	case *Link:
		if !l.premise.Broken {
			return (&Link{Volume: l.v, Ino: ino, Parent: dir, Name: name}).eval(tx)
		}
	case *Rename: // its program may use a temporary name again, so a file cannot stay there
		ours := !l.premise.Broken && premises{tx, l.v}.sameContent(&l.premise.Subject)
		source, _ := tx.entry(l.v, o.OldParent, o.OldName)
		if source.Ino == ino && source.Type != honeyant.ModeDir && !o.Exchange && ours {
			return (&Rename{Volume: l.v, OldParent: o.OldParent, OldName: o.OldName, NewParent: dir, NewName: name, NoReplace: true}).eval(tx)
		}
	}
	return nil, honeyant.Conflict
}

// copyWhole makes the change in a copy of the file, which has the size that the session saw.
func (l *lateChange) copyWhole(tx *Tx) (Reply, error) {
	was := &l.premise.Subject
	if err := l.makeCopy(tx, "", "the late version is"); err != nil {
		return nil, err
	}
	size := was.Size
	if o, ok := l.op.(*SetAttr); ok {
		size = min(size, o.Size)
	}
	var now record.Inode
	there := tx.loadInode(l.v, was.Ino, &now)
	if tx.Level >= feature.Conflicts {
		needed := l.unwritten(size)
		if len(needed) > 0 && !l.intact(tx, &now, needed) {
			return nil, honeyant.Conflict
		}
		size = 0
		if len(needed) > 0 {
			size = needed[len(needed)-1].to
		}
	}
	if size > 0 {
		if !there || now.Attr.UID != was.UID { // or it would show another user's bytes
			return nil, honeyant.Conflict
		}
		reply, err := (&Clone{Volume: l.v, Src: was.Ino, Dst: l.kept.Copy, Length: size}).eval(tx)
		if err != nil || reply.(*CloneReply).Copied < size {
			return nil, honeyant.Conflict
		}
	}
	return Redirect(l.op, l.kept.Copy).eval(tx)
}

// span is the bytes [from, to) of a file.
type span struct{ from, to uint64 }

// unwritten returns the spans below size that the change leaves as they are.
func (l *lateChange) unwritten(size uint64) (spans []span) {
	var written []honeyant.Extent
	if o, ok := l.op.(*Commit); ok {
		written = o.Extents
	}
	at := uint64(0)
	for n := range written {
		if to := min(written[n].Offset, size); at < to {
			spans = append(spans, span{at, to})
		}
		at = written[n].End()
	}
	if at < size {
		spans = append(spans, span{at, size})
	}
	return spans
}

// intact reports whether a file certainly has the bytes in some spans that the session saw there.
func (l *lateChange) intact(tx *Tx, now *record.Inode, spans []span) bool {
	was, agreed := &l.premise.Subject, l.premise.Agreed
	if now.Attr.Ino == 0 {
		return false
	}
	if grownSince(now) <= agreed || now.Attr.Size == was.Size && now.Attr.Mtime == was.Mtime {
		return true
	}
	left := cutDirectly // no more can be cloned
	for _, s := range spans {
		at := s.from
		tx.scanVisible(l.v, now, s.from, s.to, func(p record.PlacedExtent) bool {
			left--
			if p.Offset > at || p.Version > agreed || left < 0 { // a hole may have been punched
				return false
			}
			at = p.End()
			return true
		})
		if at < s.to {
			return false
		}
	}
	return true
}

// copyWritten makes the change in an empty file.
func (l *lateChange) copyWritten(tx *Tx) (Reply, error) {
	mark := ""
	if tx.Level >= feature.Conflicts {
		mark = "partial-" // its owner cannot read the record of losses
	}
	if err := l.makeCopy(tx, mark, "the late version is partial: its writes, without the rest of the file, are"); err != nil {
		return nil, err
	}
	return Redirect(l.op, l.kept.Copy).eval(tx)
}

func (l *lateChange) makeCopy(tx *Tx, mark, what string) error {
	was := &l.premise.Subject
	if !was.Named { // a deleted file, or a copy itself
		return honeyant.Conflict
	}
	l.kept.Copy = honeyant.Ino(tx.next(record.CounterInode))
	if err := l.chooseName(tx, was.UID, l.kept.Copy, mark+cmp.Or(l.premise.Name, "file"), what); err != nil {
		return err
	}
	mode := was.Mode & 0o777
	var original record.Inode
	if tx.Level >= feature.Conflicts && tx.loadInode(l.v, was.Ino, &original) && original.Marks&record.MarkAccessACL != 0 {
		mode &= 0o700 // the other bits mean something else without the ACL, once the copy is moved out
	}
	tx.NewIno = l.kept.Copy
	file := Make{Volume: l.v, Parent: l.kept.Dir, Name: l.kept.Name, Mode: honeyant.ModeFile | mode, UID: was.UID, GID: was.GID, Exclusive: true}
	_, err := file.eval(tx)
	tx.NewIno = 0 // or its quota would count it again with each change
	return err
}

// Redirect returns a change of a file's bytes or attributes as one of another file. It returns nil
// for other operations.
func Redirect(op Op, to honeyant.Ino) Op {
	switch o := op.(type) {
	case *Commit:
		other := *o
		other.Ino, other.Log = to, LogMark{}
		return &other
	case *SetAttr:
		other := *o
		other.Ino = to
		return &other
	case *SetXattr:
		return &SetXattr{Volume: o.Volume, Ino: to, Name: o.Name, Value: o.Value}
	case *RemoveXattr:
		return &RemoveXattr{Volume: o.Volume, Ino: to, Name: o.Name}
	}
	return nil
}

// leaveOut records that a change without data was not made.
func (l *lateChange) leaveOut(tx *Tx) (Reply, error) {
	what := "change of attributes"
	switch l.op.(type) {
	case *Unlink, *Rmdir:
		what = "removal"
	case *Rename:
		what = "rename"
	case *Link:
		what = "link"
	}
	if l.premise.Subject.Ino != 0 { // a copy's conflict is on record
		l.noteLoss(tx, record.Loss{Kind: record.LossWrite, Changes: 1, Detail: l.cause() + "; the late " + what + " was left out"})
	}
	return &Done{}, nil
}

// cause says why the change did not reach its place.
func (l *lateChange) cause() string {
	if l.premise.Fenced {
		return "it relied on a lock, a name or an owned directory that the machine lost while it was silent"
	}
	return "another machine changed it too"
}

// chooseName finds the place for a user's version, and enters it in the record of losses.
func (l *lateChange) chooseName(tx *Tx, uid uint32, ino honeyant.Ino, name, what string) error {
	from, _ := l.name()
	dir, at, err := conflictDirs{tx, l.v}.choose(uid, cmp.Or(from, l.premise.Dir))
	if err != nil {
		return err
	}
	l.kept.Dir, l.kept.Name = dir, asideName(ino, name)
	loss := record.Loss{Kind: record.LossConflict, Detail: l.cause() + "; " + what + " in " + path.Join(at, l.kept.Name)}
	if tx.Level >= feature.Conflicts {
		loss.Copy = ino
	}
	l.noteLoss(tx, loss)
	return nil
}

// asideName returns the name of an inode among the conflicts.
func asideName(ino honeyant.Ino, name string) string {
	name = fmt.Sprintf("%d-%s", ino, name)
	return strings.ToValidUTF8(name[:min(len(name), honeyant.MaxName)], "_")
}

// noteLoss records a loss under the name that the change was meant for.
func (l *lateChange) noteLoss(tx *Tx, loss record.Loss) {
	loss.Node = trees{tx, l.v}.caller()
	if dir, name := l.name(); dir != 0 {
		loss.Path = path.Join(pathOfDir(newTx(tx.base, Env{}), dir), name)
	} else {
		loss.Ino, loss.Dir, loss.Path = l.premise.Subject.Ino, l.premise.Dir, l.premise.Name
	}
	tx.noteLoss(loss)
}

package meta

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// In a conflict the other machine's change stands, since it may have been synced. The late version
// goes to /.conflicts/UID, which only its owner can enter, and the record of losses says so.

const (
	conflictsDir = ".conflicts"
	// spareNames is how many other names are tried for a directory whose name a user has taken.
	spareNames = 16
)

// nameAside gives a file a name among the conflicts, instead of the one that is taken.
func (l *lateChange) nameAside(tx *Tx) (Reply, error) {
	ino, owner := l.premise.Subject.Ino, l.premise.Subject.UID
	if o, ok := l.op.(*Make); ok {
		ino, owner = l.ino, o.UID
	}
	_, name := l.name()
	if err := l.chooseName(tx, owner, fmt.Sprintf("%d-%s", ino, name), "the late version is"); err != nil {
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
	if err := l.makeCopy(tx, "the late version is"); err != nil {
		return nil, err
	}
	size := was.Size
	if o, ok := l.op.(*SetAttr); ok {
		size = min(size, o.Size)
	}
	if size > 0 {
		var now Inode
		if !tx.loadInode(l.v, was.Ino, &now) || now.Attr.UID != was.UID { // or it would show another user's bytes
			return nil, honeyant.Conflict
		}
		reply, err := (&Clone{Volume: l.v, Src: was.Ino, Dst: l.kept.Copy, Length: size}).eval(tx)
		if err != nil || reply.(*CloneReply).Copied < size {
			return nil, honeyant.Conflict
		}
	}
	return Redirect(l.op, l.kept.Copy).eval(tx)
}

// copyWritten makes the change in an empty file.
func (l *lateChange) copyWritten(tx *Tx) (Reply, error) {
	if err := l.makeCopy(tx, "the late writes, without the rest of the file, are"); err != nil {
		return nil, err
	}
	return Redirect(l.op, l.kept.Copy).eval(tx)
}

func (l *lateChange) makeCopy(tx *Tx, what string) error {
	was := &l.premise.Subject
	if !was.Named { // a deleted file, or a copy itself
		return honeyant.Conflict
	}
	l.kept.Copy = honeyant.Ino(tx.next(record.CounterInode))
	if err := l.chooseName(tx, was.UID, fmt.Sprintf("%d-%s", l.kept.Copy, cmp.Or(l.premise.Name, "file")), what); err != nil {
		return err
	}
	tx.NewIno = l.kept.Copy
	file := Make{Volume: l.v, Parent: l.kept.Dir, Name: l.kept.Name, Mode: honeyant.ModeFile | was.Mode&0o777, UID: was.UID, GID: was.GID, Exclusive: true}
	_, err := file.eval(tx)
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
		l.noteLoss(tx, Loss{Kind: LossWrite, Changes: 1, Detail: "another machine changed it too; the late " + what + " was left out"})
	}
	return &Done{}, nil
}

// chooseName finds the place for a user's version, and enters it in the record of losses.
func (l *lateChange) chooseName(tx *Tx, uid uint32, name, what string) error {
	top, err := l.ownDirectory(tx, honeyant.RootIno, conflictsDir, 0, 0o755)
	if err != nil {
		return err
	}
	dir, err := l.ownDirectory(tx, top.Attr.Ino, fmt.Sprint(uid), uid, 0o700)
	if err != nil {
		return err
	}
	l.kept.Dir = dir.Attr.Ino
	l.kept.Name = strings.ToValidUTF8(name[:min(len(name), honeyant.MaxName)], "_")
	at := path.Join("/", top.Name, dir.Name, l.kept.Name)
	l.noteLoss(tx, Loss{Kind: LossConflict, Detail: "another machine changed it too; " + what + " in " + at})
	return nil
}

// ownDirectory finds or makes a directory that belongs to a user, and allows no more than mode.
func (l *lateChange) ownDirectory(tx *Tx, parent honeyant.Ino, name string, uid, mode uint32) (*Inode, error) {
	const op = "meta.Flush"
	next := name
	for n := range spareNames {
		if _, taken := tx.entry(l.v, parent, next); !taken {
			tx.NewIno = 0
			if _, err := (&Make{Volume: l.v, Parent: parent, Name: next, Mode: honeyant.ModeDir | mode, UID: uid}).eval(tx); err != nil {
				return nil, err
			}
		}
		dir, err := tx.child(op, l.v, parent, next)
		if err != nil || dir.Attr.IsDir() && dir.Attr.UID == uid && dir.Attr.Mode&0o777&^mode == 0 {
			return dir, err
		}
		next = fmt.Sprintf("%s.%d", name, n+1)
	}
	return nil, honeyant.E(op, honeyant.Exist, name, nil)
}

// noteLoss records a loss under the name that the change was meant for.
func (l *lateChange) noteLoss(tx *Tx, loss Loss) {
	loss.Node = trees{tx, l.v}.caller()
	if dir, name := l.name(); dir != 0 {
		loss.Path = path.Join(pathOfDir(newTx(tx.base, Env{}), dir), name)
	} else {
		loss.Ino, loss.Dir, loss.Path = l.premise.Subject.Ino, l.premise.Dir, l.premise.Name
	}
	tx.noteLoss(loss)
}

package meta

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// Rename atomically moves a directory entry, replacing any entry at the new name (rename(2)).
type Rename struct {
	Volume    honeyant.VolumeID
	OldParent honeyant.Ino
	OldName   string
	NewParent honeyant.Ino
	NewName   string
	NoReplace bool // RENAME_NOREPLACE: fail with Exist if the new name exists
	Exchange  bool // RENAME_EXCHANGE: both must exist and swap places
	// Setting both means RENAME_WHITEOUT: the old name becomes a character device 0/0, which
	// overlayfs uses to mark deletions. A leader too old to support it returns Invalid.
}

// Whiteout reports whether it is RENAME_WHITEOUT.
func (o *Rename) Whiteout() bool { return o.NoReplace && o.Exchange }

// exchange reports whether it is RENAME_EXCHANGE.
func (o *Rename) exchange() bool { return o.Exchange && !o.NoReplace }

// Code implements Op.
func (*Rename) Code() Code { return CodeRename }

func (*Rename) newReply() *RenameReply { return new(RenameReply) }

// Fields implements Op.
func (o *Rename) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.OldParent)
	c.String(&o.OldName, honeyant.MaxName+1)
	wire.Uint(c, &o.NewParent)
	c.String(&o.NewName, honeyant.MaxName+1)
	c.Bool(&o.NoReplace)
	c.Bool(&o.Exchange)
}

func (o *Rename) eval(tx *Tx) (Reply, error) {
	const op = "meta.Rename"
	m, err := o.load(op, tx)
	if err != nil {
		return nil, err
	}
	if record.InView(m.source.Attr.Ino) {
		return o.renameView(op, tx, m.source)
	}
	if err := o.structure(op, tx, m); err != nil {
		return nil, err
	}
	if m.target != nil && m.target.Attr.Ino == m.source.Attr.Ino {
		return &RenameReply{Moved: m.source.Attr}, nil
	}
	if o.exchange() {
		return o.swap(tx, m), nil
	}
	if err := o.replaceable(op, tx, m); err != nil {
		return nil, err
	}
	reply := &RenameReply{}
	if m.target != nil {
		if m.target.Attr.IsDir() {
			m.newDir.Attr.Nlink--
		}
		tx.policies(o.Volume).dropName(o.NewParent, o.NewName, m.target)
		tx.replaced(o.Volume, m.target, tx.trash(o.Volume).entryFor(m.newDir, o.NewName, m.target))
		reply.Other = m.target.Attr
		if tx.Level >= feature.FirstInodes && m.source.Attr.IsFile() && m.target.Attr.IsFile() {
			m.source.FirstIno = cmp.Or(m.target.FirstIno, m.target.Attr.Ino)
		}
	}
	source := lift(tx, o.Volume, m.source, m.oldDir, o.OldName)
	tx.del(record.DentryKey(o.Volume, o.OldParent, o.OldName))
	source.move(tx, o.Volume, m.newDir, o.NewName)
	if o.Whiteout() {
		o.leaveWhiteout(tx, m)
	}
	m.storeDirs(tx, o.Volume)
	reply.Moved, reply.OldDir, reply.NewDir = m.source.Attr, m.oldDir.Attr, m.newDir.Attr
	return reply, nil
}

// A renaming holds the inodes of a Rename. oldDir and newDir are the same pointer if the parent
// does not change.
type renaming struct {
	oldDir, newDir *record.Inode
	source, target *record.Inode // target nil: the new name is free
}

func (o *Rename) load(op string, tx *Tx) (*renaming, error) {
	if o.Whiteout() && tx.Shadow {
		return nil, shadow.ErrNotHeld // do not journal what an older leader would refuse
	}
	for _, name := range []string{o.OldName, o.NewName} {
		if err := record.CheckName(op, name); err != nil {
			return nil, err
		}
	}
	m := &renaming{}
	var err error
	if m.oldDir, err = tx.directory(op, o.Volume, o.OldParent); err != nil {
		return nil, err
	}
	m.newDir = m.oldDir
	if o.NewParent != o.OldParent {
		if m.newDir, err = tx.directory(op, o.Volume, o.NewParent); err != nil {
			return nil, err
		}
	}
	if m.source, err = tx.child(op, o.Volume, o.OldParent, o.OldName); err != nil {
		return nil, err
	}
	if m.newDir.Attr.Nlink == 0 {
		return nil, honeyant.E(op, honeyant.NotExist, record.InoString(o.NewParent), fmt.Errorf("the directory was removed"))
	}
	if _, ok := tx.entry(o.Volume, o.NewParent, o.NewName); ok {
		if m.target, err = tx.child(op, o.Volume, o.NewParent, o.NewName); err != nil {
			return nil, err
		}
	}
	return m, tx.err
}

// structure refuses a rename that the flags forbid, or that would break the directory tree.
func (o *Rename) structure(op string, tx *Tx, m *renaming) error {
	if o.NoReplace && !o.Exchange && m.target != nil {
		return honeyant.E(op, honeyant.Exist, o.NewName, nil)
	}
	if o.exchange() && m.target == nil {
		return honeyant.E(op, honeyant.NotExist, o.NewName, nil)
	}
	if o.OldParent == o.NewParent {
		return nil
	}
	if m.source.Attr.IsDir() {
		in, err := tx.within(op, o.Volume, m.newDir, m.source.Attr.Ino)
		if err != nil {
			return err
		}
		if in {
			return honeyant.E(op, honeyant.Invalid, o.NewName, fmt.Errorf("a directory cannot move into itself"))
		}
	}
	if m.target != nil && m.target.Attr.IsDir() {
		in, err := tx.within(op, o.Volume, m.oldDir, m.target.Attr.Ino)
		if err != nil {
			return err
		}
		if in && o.exchange() {
			return honeyant.E(op, honeyant.Invalid, o.NewName, fmt.Errorf("a directory cannot move into itself"))
		}
		if in {
			return honeyant.E(op, honeyant.NotEmpty, o.NewName, nil)
		}
	}
	if !o.exchange() {
		return nil
	}
	// An exchange across parents moves a subdirectory from one to the other.
	for _, side := range []struct {
		gets, loses *record.Inode
		dir         *record.Inode
	}{{m.source, m.target, m.newDir}, {m.target, m.source, m.oldDir}} {
		if side.gets.Attr.IsDir() && !side.loses.Attr.IsDir() && side.dir.Attr.Nlink >= MaxLinks {
			return honeyant.E(op, honeyant.TooManyLinks, o.NewName, nil)
		}
	}
	return nil
}

// replaceable checks that the source may take the new name, replacing any target.
func (o *Rename) replaceable(op string, tx *Tx, m *renaming) error {
	isDir := m.source.Attr.IsDir()
	switch {
	case m.target == nil:
		if isDir && m.oldDir != m.newDir && m.newDir.Attr.Nlink >= MaxLinks {
			return honeyant.E(op, honeyant.TooManyLinks, o.NewName, nil)
		}
	case isDir && !m.target.Attr.IsDir():
		return honeyant.E(op, honeyant.NotDir, o.NewName, nil)
	case !isDir && m.target.Attr.IsDir():
		return honeyant.E(op, honeyant.IsDir, o.NewName, nil)
	case isDir && !tx.empty(o.Volume, m.target.Attr.Ino):
		return honeyant.E(op, honeyant.NotEmpty, o.NewName, nil)
	case isDir:
		return mayRemoveDir(op, tx, m.target)
	}
	return nil
}

// leaveWhiteout creates a whiteout under the old name.
func (o *Rename) leaveWhiteout(tx *Tx, m *renaming) {
	i := (&Make{Parent: o.OldParent, Name: o.OldName, Mode: honeyant.ModeChar}).inode(tx, m.oldDir)
	tx.putInode(o.Volume, i)
	tx.putEntry(o.Volume, o.OldParent, o.OldName, &i.Attr)
	tx.usage(o.Volume, func(u *record.StatFS) { u.Inodes++ })
}

func (o *Rename) swap(tx *Tx, m *renaming) Reply {
	source, target := lift(tx, o.Volume, m.source, m.oldDir, o.OldName), lift(tx, o.Volume, m.target, m.newDir, o.NewName)
	source.move(tx, o.Volume, m.newDir, o.NewName)
	target.move(tx, o.Volume, m.oldDir, o.OldName)
	m.storeDirs(tx, o.Volume)
	return &RenameReply{Moved: m.source.Attr, Other: m.target.Attr, OldDir: m.oldDir.Attr, NewDir: m.newDir.Attr}
}

// lifted is an inode between two names.
type lifted struct {
	i, from  *record.Inode
	policies []honeyant.Ino // as they were
}

func lift(tx *Tx, v honeyant.VolumeID, i, from *record.Inode, name string) lifted {
	l := lifted{i, from, i.Policies()}
	tx.policies(v).untagName(from.Attr.Ino, name, i)
	return l
}

// move enters the inode in directory to under name. If another policy applies there, new writes
// follow it at once, and the existing data follows in the background.
func (l lifted) move(tx *Tx, v honeyant.VolumeID, to *record.Inode, name string) {
	i, from := l.i, l.from
	trees{tx, v}.move(i, from, to)
	tx.quotas(v).move(i, from, to)
	tx.quotas(v).unstage(i, to, name)
	tx.putEntry(v, to.Attr.Ino, name, &i.Attr)
	if tx.Level >= feature.Tags && !i.Attr.IsDir() {
		if tx.policies(v).tagName(to, name, i); !slices.Equal(l.policies, i.Policies()) {
			tx.policies(v).retagFile(i)
		}
	} else if i.PolicyAt != i.Attr.Ino && i.PolicyAt != to.PolicyAt {
		i.PolicyAt = to.PolicyAt
		if i.Attr.IsDir() || i.Covered > 0 {
			tx.policies(v).queueRetag(i.Attr.Ino)
		}
	}
	if i.Attr.IsDir() {
		inheritAfterMove(tx, v, from.Attr.Ino, to.Attr.Ino)
		from.Attr.Nlink--
		to.Attr.Nlink++
		i.Parent, i.Name = to.Attr.Ino, name
	}
	tx.changed(i)
	tx.putInode(v, i)
}

func (m *renaming) storeDirs(tx *Tx, v honeyant.VolumeID) {
	tx.dirChanged(m.oldDir)
	tx.putInode(v, m.oldDir)
	if m.newDir != m.oldDir {
		tx.dirChanged(m.newDir)
		tx.putInode(v, m.newDir)
	}
}

// RenameReply describes the inodes after a Rename.
type RenameReply struct {
	Moved honeyant.Attr // the inode now under the new name
	Other honeyant.Attr // the replaced or exchanged inode, after the change; Ino 0: none
	// The directories after the change. Ino is 0 if nothing changed.
	OldDir, NewDir honeyant.Attr
}

// Fields implements Reply.
func (r *RenameReply) Fields(c *wire.Codec) {
	wire.Attr(c, &r.Moved)
	wire.Attr(c, &r.Other)
	optionalAttr(c, &r.OldDir)
	optionalAttr(c, &r.NewDir)
}

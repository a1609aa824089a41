package meta

import (
	"bytes"
	"hash/crc32"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/record"
)

// Premise is what a journal record was made on. A late Flush, whose leases are lost, applies a
// record if its premise still holds. Like any change, it first recalls what others have leased.
type Premise struct {
	Subject Seen   // the inode that the record changes, links, moves or removes
	Target  Seen   // the inode that a rename replaces
	Xattr   uint32 // xattrSum of the extended attribute that it changes
	Broken  bool   // the session already knows of a conflict
	Awaited bool   // no program has seen it succeed, so a conflict only refuses it

	// Where the session last saw the subject, if it knows. That decides who may read a copy.
	Dir  honeyant.Ino
	Name string

	// From level 6 on.
	Agreed uint64 // the session has seen all bytes of the subject up to this version of the leader
	Fenced bool   // it relied on a lock, a name or a tree that is lost, and must go aside
}

// Seen is an inode as a session saw it. The zero value is none.
type Seen struct {
	Ino            honeyant.Ino
	Version        uint64 // 0: it proves nothing
	Size           uint64
	Mtime          honeyant.Time
	Mode, UID, GID uint32
	Named          bool
}

// SeenAs returns what a premise keeps of an inode's attributes.
func SeenAs(a *honeyant.Attr) Seen {
	return Seen{Ino: a.Ino, Version: a.Version, Size: a.Size, Mtime: a.Mtime, Mode: a.Mode, UID: a.UID, GID: a.GID, Named: a.Nlink > 0}
}

// With returns the file as it was with another content.
func (s Seen) With(c Content) Seen {
	s.Size, s.Mtime, s.Version = c.Size, c.Mtime, c.version
	return s
}

func (p *Premise) fields(c *wire.Codec) {
	p.Subject.fields(c)
	p.Target.fields(c)
	wire.Uint(c, &p.Xattr)
	c.Bool(&p.Broken)
	c.Bool(&p.Awaited)
	wire.Uint(c, &p.Dir)
	c.String(&p.Name, honeyant.MaxName)
}

func (p *Premise) laterFields(c *wire.Codec) {
	wire.Uint(c, &p.Agreed)
	c.Bool(&p.Fenced)
}

func (s *Seen) fields(c *wire.Codec) {
	wire.Uint(c, &s.Ino)
	wire.Uint(c, &s.Version)
	wire.Uint(c, &s.Size)
	wire.Time(c, &s.Mtime)
	wire.Uint(c, &s.Mode)
	wire.Uint(c, &s.UID)
	wire.Uint(c, &s.GID)
	c.Bool(&s.Named)
}

// PremiseOf returns the premise of a change. Call it before Do.
func (s *Shadow) PremiseOf(v honeyant.VolumeID, op Op) Premise {
	inode := func(ino honeyant.Ino) Seen {
		i, _ := s.Inode(v, ino)
		return SeenAs(&i.Attr)
	}
	entry := func(dir honeyant.Ino, name string) Seen {
		if ino, _, ok := s.Child(dir, name); ok {
			return inode(ino)
		}
		return Seen{}
	}
	xattr := func(ino honeyant.Ino, name string) Premise {
		value, there, _ := s.Reader().Get(record.XattrKey(v, ino, name)) // Do meets the same error
		return Premise{Subject: inode(ino), Xattr: xattrSum(value, there)}
	}
	switch o := op.(type) {
	case *Link:
		return Premise{Subject: inode(o.Ino)}
	case *Unlink:
		return Premise{Subject: entry(o.Parent, o.Name)}
	case *Rmdir:
		return Premise{Subject: entry(o.Parent, o.Name)}
	case *Rename:
		return Premise{Subject: entry(o.OldParent, o.OldName), Target: entry(o.NewParent, o.NewName)}
	case *SetAttr:
		return Premise{Subject: inode(o.Ino)}
	case *SetXattr:
		return xattr(o.Ino, o.Name)
	case *RemoveXattr:
		return xattr(o.Ino, o.Name)
	case *Commit:
		return Premise{Subject: inode(o.Ino)}
	}
	return Premise{}
}

// xattrSum identifies the value of an extended attribute. 0 stands for none.
func xattrSum(value []byte, there bool) uint32 {
	if !there {
		return 0
	}
	return max(1, crc32.ChecksumIEEE(value))
}

// premises compares what a session saw with the present state.
type premises inVolume

// hold reports whether op would undo nothing that another machine has done.
func (x premises) hold(p *Premise, op Op) bool {
	was := &p.Subject
	if o, ok := op.(*Make); ok {
		return x.at(o.Parent, o.Name) == 0
	}
	if p.Broken || was.Ino == 0 { // without a subject, it changes the copy of a conflict
		return !p.Broken
	}
	switch o := op.(type) {
	case *Unlink:
		return x.at(o.Parent, o.Name) == was.Ino && x.sameContent(was)
	case *Rmdir:
		return x.at(o.Parent, o.Name) == was.Ino
	case *Rename:
		target := x.at(o.NewParent, o.NewName)
		mayReplace := target == 0 || target == p.Target.Ino && x.sameContent(&p.Target)
		return x.at(o.OldParent, o.OldName) == was.Ino && mayReplace
	case *SetAttr:
		content := o.Valid&(SetSize|SetMtime|SetMtimeNow) == 0 || x.sameContent(was)
		return content && (o.Valid&(SetMode|SetUID|SetGID) == 0 || x.maySetRights(was, o))
	case *SetXattr:
		if o.Name == record.XattrCaps && x.merges() && !x.sameProgram(was) {
			return false
		}
		return x.sameXattr(p, o.Name) || x.merges() && x.hasXattr(o)
	case *RemoveXattr:
		return x.sameXattr(p, o.Name)
	case *Commit:
		return x.sameContent(was)
	}
	return true
}

// at returns the inode that has a name, or 0.
func (x premises) at(dir honeyant.Ino, name string) honeyant.Ino {
	d, _ := x.tx.entry(x.v, dir, name)
	return d.Ino
}

// sameContent reports whether no other machine has written, deleted or write-locked a file. The
// replay of its own sync log changes a file's size, but not its version.
func (x premises) sameContent(was *Seen) bool {
	var i record.Inode
	if !x.tx.loadInode(x.v, was.Ino, &i) || was.Named && i.Attr.Nlink == 0 {
		return false
	}
	if !i.Attr.IsFile() {
		return true
	}
	foreign := func(l filelock.Lock) bool {
		return l.Write && l.Session != x.tx.Session && (l.IsOrphan() || sessionLasts(x.tx, l.Session))
	}
	if slices.ContainsFunc(x.tx.locks(x.v).load(was.Ino), foreign) {
		return false
	}
	content := Content{Known: true, Size: was.Size, Mtime: was.Mtime}
	return i.Attr.Version == was.Version || i.Attr.Size == was.Size && i.Attr.Mtime == was.Mtime || x.tx.replayedFrom(x.v, &i.Attr, content)
}

// merges reports whether changes of different attributes both hold.
func (x premises) merges() bool { return x.tx.Level >= feature.Conflicts }

// changedRights returns which of mode, owner and group another machine has changed, and the
// present attributes.
func (x premises) changedRights(was *Seen) (changed AttrMask, now *honeyant.Attr) {
	var i record.Inode
	if !x.tx.loadInode(x.v, was.Ino, &i) {
		return SetMode | SetUID | SetGID, &i.Attr
	}
	// A new file may have inherited other rights than the session thought.
	if i.Attr.Version == was.Version && !i.Attr.IsDir() {
		return 0, &i.Attr
	}
	if i.Attr.UID != was.UID {
		changed |= SetUID
	}
	if i.Attr.GID != was.GID {
		changed |= SetGID
	}
	mode := was.Mode
	if changed != 0 && !i.Attr.IsDir() {
		mode &^= setID &^ i.Attr.Mode // chown clears these
	}
	if i.Attr.Mode != mode {
		changed |= SetMode
	}
	return changed, &i.Attr
}

const setID = honeyant.ModeSetuid | honeyant.ModeSetgid

// maySetRights reports whether o undoes no other machine's chmod or chown.
func (x premises) maySetRights(was *Seen, o *SetAttr) bool {
	changed, now := x.changedRights(was)
	if !x.merges() {
		return changed == 0
	}
	if o.Valid&SetMode != 0 && o.Mode&setID != 0 && now.IsFile() && !x.sameProgram(was) {
		return false
	}
	both := changed & o.Valid
	return (both&SetMode == 0 || now.Mode&0o7777 == o.Mode&0o7777) &&
		(both&SetUID == 0 || now.UID == o.UID) && (both&SetGID == 0 || now.GID == o.GID)
}

// sameProgram reports whether a file may still get privileges. A write or a chown would have
// cleared them.
func (x premises) sameProgram(was *Seen) bool {
	changed, _ := x.changedRights(was)
	return changed&(SetUID|SetGID) == 0 && x.sameContent(was)
}

func (x premises) sameXattr(p *Premise, name string) bool {
	if name == record.XattrAccess { // it sets the mode
		changed, _ := x.changedRights(&p.Subject)
		if changed&SetMode != 0 || changed != 0 && !x.merges() {
			return false
		}
	}
	return xattrSum(x.tx.get(record.XattrKey(x.v, p.Subject.Ino, name))) == p.Xattr
}

// hasXattr reports whether an extended attribute already has the value that o sets.
func (x premises) hasXattr(o *SetXattr) bool {
	value, there := x.tx.get(record.XattrKey(x.v, o.Ino, o.Name))
	return there && bytes.Equal(value, o.Value)
}

package meta

import (
	"hash/crc32"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// Premise is what a journal record was made on. A late Flush, whose leases are lost, applies a
// record if its premise still holds. Like any change, it first recalls what others have leased.
type Premise struct {
	Subject Seen   // the inode that the record changes, links, moves or removes
	Target  Seen   // the inode that a rename replaces
	Xattr   uint32 // xattrSum of the extended attribute that it changes
	Broken  bool   // the session already knows of a conflict
	Awaited bool   // no program has seen it succeed, so a conflict only refuses it

	// Where the session last saw the subject, if it knows. That only helps to name a copy.
	Dir  honeyant.Ino
	Name string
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

func (p *Premise) fields(c *wire.Codec) {
	p.Subject.fields(c)
	p.Target.fields(c)
	wire.Uint(c, &p.Xattr)
	c.Bool(&p.Broken)
	c.Bool(&p.Awaited)
	wire.Uint(c, &p.Dir)
	c.String(&p.Name, honeyant.MaxName)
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
		return content && (o.Valid&(SetMode|SetUID|SetGID) == 0 || x.sameRights(was))
	case *SetXattr:
		return x.sameXattr(p, o.Name)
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
	var i Inode
	if !x.tx.loadInode(x.v, was.Ino, &i) || was.Named && i.Attr.Nlink == 0 {
		return false
	}
	if !i.Attr.IsFile() {
		return true
	}
	foreign := func(l FileLock) bool { return l.Write && l.Session != x.tx.Session }
	if slices.ContainsFunc(x.tx.locks(x.v).load(was.Ino), foreign) {
		return false
	}
	content := Content{Known: true, Size: was.Size, Mtime: was.Mtime}
	return i.Attr.Version == was.Version || i.Attr.Size == was.Size && i.Attr.Mtime == was.Mtime || x.tx.replayedFrom(x.v, &i.Attr, content)
}

func (x premises) sameRights(was *Seen) bool {
	var i Inode
	if !x.tx.loadInode(x.v, was.Ino, &i) {
		return false
	}
	// A new file may have inherited other rights than the session thought.
	return i.Attr.Version == was.Version && !i.Attr.IsDir() || i.Attr.Mode == was.Mode && i.Attr.UID == was.UID && i.Attr.GID == was.GID
}

func (x premises) sameXattr(p *Premise, name string) bool {
	if name == record.XattrAccess && !x.sameRights(&p.Subject) {
		return false
	}
	return xattrSum(x.tx.get(record.XattrKey(x.v, p.Subject.Ino, name))) == p.Xattr
}

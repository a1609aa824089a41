package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// Make creates a file, directory, symlink, fifo, socket or device. The umask applies only if the
// parent has no default ACL (acl(5)). Under a setgid parent the new inode inherits the group, and a
// new directory also inherits the setgid bit.
type Make struct {
	Volume    honeyant.VolumeID
	Parent    honeyant.Ino
	Name      string
	Mode      uint32 // type and permission bits before the umask
	Umask     uint32
	UID       uint32
	GID       uint32
	Rdev      uint32 // of devices
	Target    string // of a symlink
	Exclusive bool   // fail with Exist instead of returning an existing regular file
	Open      bool   // also register an open, as Open does
	// Unnamed creates a file without a name (O_TMPFILE), and requires Open. The file is deleted on
	// close unless Link has given it a name. From level 2 on; at level 1 the call fails for its
	// empty Name.
	Unnamed bool
	// LinkRoot makes a directory whose number has LinkRootBit. From level 2 on.
	LinkRoot bool
}

// Code implements Op.
func (*Make) Code() Code { return CodeMake }

func (*Make) newReply() *EntryReply { return new(EntryReply) }

// Fields implements Op.
func (o *Make) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Parent)
	c.String(&o.Name, honeyant.MaxName+1)
	wire.Uint(c, &o.Mode)
	wire.Uint(c, &o.Umask)
	wire.Uint(c, &o.UID)
	wire.Uint(c, &o.GID)
	wire.Uint(c, &o.Rdev)
	c.String(&o.Target, honeyant.MaxSymlink+1)
	c.Bool(&o.Exclusive)
	c.Bool(&o.Open)
	if c.Since(feature.Tmpfiles) {
		c.Bool(&o.Unnamed)
		c.Bool(&o.LinkRoot)
	}
}

func (o *Make) eval(tx *Tx) (Reply, error) {
	const op = "meta.Make"
	if (o.Unnamed || o.LinkRoot) && tx.Shadow {
		return nil, shadow.ErrNotHeld // journal records use the level 1 format, which lacks these fields
	}
	if err := o.check(op); err != nil {
		return nil, err
	}
	dir, err := tx.liveDirectory(op, o.Volume, o.Parent)
	if err != nil {
		return nil, err
	}
	if o.Unnamed {
		return o.unnamed(op, tx, dir)
	}
	if _, ok := tx.entry(o.Volume, o.Parent, o.Name); ok {
		return o.existing(op, tx)
	}
	isDir := o.Mode&honeyant.ModeType == honeyant.ModeDir
	if isDir && dir.Attr.Nlink >= MaxLinks {
		return nil, honeyant.E(op, honeyant.TooManyLinks, o.Name, nil)
	}
	i := o.inode(tx, dir)
	if err := o.inheritACL(op, tx, dir, i); err != nil {
		return nil, err
	}
	tx.putInode(o.Volume, i)
	tx.putEntry(o.Volume, o.Parent, o.Name, &i.Attr)
	if isDir {
		dir.Attr.Nlink++
	}
	tx.dirChanged(dir)
	tx.putInode(o.Volume, dir)
	tx.usage(o.Volume, func(u *record.StatFS) { u.Inodes++ })
	if o.Open {
		tx.opened(o.Volume, i.Attr.Ino)
	}
	return &EntryReply{Attr: i.Attr, Dir: dir.Attr}, nil
}

// unnamed creates a file that starts as an orphan.
func (o *Make) unnamed(op string, tx *Tx, dir *record.Inode) (Reply, error) {
	i := o.inode(tx, dir)
	if err := o.inheritACL(op, tx, dir, i); err != nil {
		return nil, err
	}
	i.Attr.Nlink = 0
	tx.orphan(o.Volume, i.Attr.Ino)
	tx.putInode(o.Volume, i)
	tx.usage(o.Volume, func(u *record.StatFS) { u.Inodes++ })
	tx.opened(o.Volume, i.Attr.Ino)
	return &EntryReply{Attr: i.Attr}, nil
}

// check refuses bad names, types and targets.
func (o *Make) check(op string) error {
	switch {
	case o.Unnamed && (o.Name != "" || !o.Open || o.Mode&honeyant.ModeType != honeyant.ModeFile):
		return honeyant.E(op, honeyant.Invalid, o.Name, fmt.Errorf("only an open file can be without a name"))
	case !o.Unnamed:
		if err := record.CheckName(op, o.Name); err != nil {
			return err
		}
	}
	switch o.Mode & honeyant.ModeType {
	case honeyant.ModeFile, honeyant.ModeDir, honeyant.ModeFifo, honeyant.ModeSocket, honeyant.ModeChar, honeyant.ModeBlock:
	case honeyant.ModeSymlink:
		if o.Target == "" {
			return honeyant.E(op, honeyant.NotExist, o.Name, fmt.Errorf("empty target"))
		}
		if len(o.Target) > honeyant.MaxSymlink {
			return honeyant.E(op, honeyant.NameTooLong, o.Name, fmt.Errorf("target of %d bytes", len(o.Target)))
		}
	default:
		return honeyant.E(op, honeyant.Invalid, o.Name, fmt.Errorf("mode %o", o.Mode))
	}
	return nil
}

// existing handles a Make whose name already exists.
func (o *Make) existing(op string, tx *Tx) (Reply, error) {
	if o.Exclusive || o.Mode&honeyant.ModeType != honeyant.ModeFile {
		return nil, honeyant.E(op, honeyant.Exist, o.Name, nil)
	}
	i, err := tx.child(op, o.Volume, o.Parent, o.Name)
	switch {
	case err != nil:
		return nil, err
	case i.Attr.IsDir():
		return nil, honeyant.E(op, honeyant.IsDir, o.Name, nil)
	case !i.Attr.IsFile():
		return nil, honeyant.E(op, honeyant.Exist, o.Name, nil)
	}
	if o.Open {
		tx.opened(o.Volume, i.Attr.Ino)
	}
	return &EntryReply{Attr: i.Attr, Existed: true}, nil
}

// inode returns the new inode, before ACLs.
func (o *Make) inode(tx *Tx, dir *record.Inode) *record.Inode {
	ino := tx.NewIno
	if ino == 0 {
		ino = honeyant.Ino(tx.next(record.CounterInode))
	}
	if o.Parent.InSnapshot() || o.Parent == honeyant.RootIno && o.Name == honeyant.SnapshotDir {
		ino = ino.ForSnapshot()
	} else if o.LinkRoot {
		ino |= LinkRootBit
	}
	i := tx.slot()
	*i = record.Inode{
		Attr: honeyant.Attr{
			Ino: ino, Mode: o.Mode & (honeyant.ModeType | 0o7777), Nlink: 1, UID: o.UID, GID: o.GID,
			Atime: tx.Now, Mtime: tx.Now, Ctime: tx.Now, Version: 1,
		},
		PolicyAt: dir.PolicyAt,
	}
	if !ino.InSnapshot() {
		i.Attr.Quota, i.Attr.Tree = dir.Attr.Quota, dir.Attr.Tree
	}
	if dir.Attr.Mode&honeyant.ModeSetgid != 0 {
		i.Attr.GID = dir.Attr.GID
	}
	switch o.Mode & honeyant.ModeType {
	case honeyant.ModeFile:
		i.Data = record.DataID(ino) // later data IDs also come from the inode counter
	case honeyant.ModeDir:
		i.Attr.Nlink, i.Parent, i.Name = 2, o.Parent, o.Name
		i.Attr.Mode |= dir.Attr.Mode & honeyant.ModeSetgid
	case honeyant.ModeSymlink:
		i.Target, i.Attr.Size = o.Target, uint64(len(o.Target))
		i.Attr.Mode = honeyant.ModeSymlink | 0o777
	case honeyant.ModeChar, honeyant.ModeBlock:
		i.Attr.Rdev = o.Rdev
	}
	return i
}

// EntryReply describes the inode that was found or created under a name.
type EntryReply struct {
	Attr    honeyant.Attr
	Existed bool          // Make: the name already existed
	Dir     honeyant.Attr // the directory after the change; Ino 0: unchanged
	Bare    bool          // Lookup: no extended attributes or ACLs; false: unknown
	Details *Details      // of a Lookup that asked for them; may be nil
	Taken   *TakeReply    // of a Make with Call.Hold; may be nil
}

// Fields implements Reply.
func (r *EntryReply) Fields(c *wire.Codec) {
	attrBare(c, &r.Attr, &r.Bare)
	c.Bool(&r.Existed)
	optionalAttr(c, &r.Dir)
	if c.Since(feature.Details) {
		optional(c, &r.Details, (*Details).fields)
		optional(c, &r.Taken, (*TakeReply).nested)
	}
}

// optional encodes or decodes a value that may be nil.
func optional[T any](c *wire.Codec, p **T, fields func(*T, *wire.Codec)) {
	there := *p != nil
	if c.Bool(&there); there {
		if c.Decoding() {
			*p = new(T)
		}
		fields(*p, c)
	}
}

// bareMode is an extra mode bit on the wire that marks an inode without extended attributes. Older
// nodes pass it on to the kernel, which ignores it.
const bareMode = 1 << 16

// attrBare encodes or decodes attributes together with the bareMode bit.
func attrBare(c *wire.Codec, a *honeyant.Attr, bare *bool) {
	with := *a
	if *bare {
		with.Mode |= bareMode
	}
	if wire.Attr(c, &with); c.Decoding() {
		*bare = with.Mode&bareMode != 0
		with.Mode &^= bareMode
		*a = with
	}
}

// optionalAttr encodes or decodes attributes that may be absent (Ino 0).
func optionalAttr(c *wire.Codec, a *honeyant.Attr) {
	there := a.Ino != 0
	if c.Bool(&there); there {
		wire.Attr(c, a)
	}
}

package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// Link creates a hard link to an inode that is not a directory.
type Link struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Parent honeyant.Ino
	Name   string
	// Unnamed allows an inode without a name, such as one from Make.Unnamed. From level 2 on.
	Unnamed bool
}

// Code implements Op.
func (*Link) Code() Code { return CodeLink }

func (*Link) newReply() *EntryReply { return new(EntryReply) }

// Fields implements Op.
func (o *Link) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	wire.Uint(c, &o.Parent)
	c.String(&o.Name, honeyant.MaxName+1)
	if c.Since(feature.Tmpfiles) {
		c.Bool(&o.Unnamed)
	}
}

func (o *Link) eval(tx *Tx) (Reply, error) {
	const op = "meta.Link"
	if err := record.CheckName(op, o.Name); err != nil {
		return nil, err
	}
	if o.Unnamed && tx.Shadow {
		return nil, shadow.ErrNotHeld // as for Make
	}
	dir, err := tx.liveDirectory(op, o.Volume, o.Parent)
	if err != nil {
		return nil, err
	}
	i, err := tx.inode(op, o.Volume, o.Ino)
	if err != nil {
		return nil, err
	}
	if _, ok := tx.entry(o.Volume, o.Parent, o.Name); ok {
		return nil, honeyant.E(op, honeyant.Exist, o.Name, nil)
	}
	switch {
	case i.Attr.IsDir():
		return nil, honeyant.E(op, honeyant.NotPermitted, o.Name, fmt.Errorf("a directory has one name"))
	case i.Attr.Nlink == 0 && !o.Unnamed:
		return nil, honeyant.E(op, honeyant.NotExist, record.InoString(o.Ino), fmt.Errorf("it has no name any more"))
	case i.Attr.Nlink >= MaxLinks:
		return nil, honeyant.E(op, honeyant.TooManyLinks, o.Name, nil)
	}
	trees{tx, o.Volume}.link(i, dir)
	tx.quotas(o.Volume).link(i, dir)
	tx.quotas(o.Volume).unstage(i, dir, o.Name)
	if i.Attr.Nlink == 0 {
		tx.adopt(o.Volume, o.Ino)
	}
	tx.policies(o.Volume).addName(dir, o.Name, i)
	tx.changed(i)
	tx.putInode(o.Volume, i)
	tx.dirChanged(dir)
	tx.putInode(o.Volume, dir)
	return &EntryReply{Attr: i.Attr, Dir: dir.Attr}, nil
}

package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Unlink removes a name of a non-directory. If that was its last name, the inode lives on as an
// orphan until nobody has it open (rule 22).
type Unlink struct {
	Volume honeyant.VolumeID
	Parent honeyant.Ino
	Name   string
	// Discard keeps the file out of the trash. From level 2 on.
	Discard bool
	// Spent marks the journal of a database that is open: see record.Origin. From level 3 on.
	Spent bool
}

// Code implements Op.
func (*Unlink) Code() Code { return CodeUnlink }

func (*Unlink) newReply() *RemovedReply { return new(RemovedReply) }

// Fields implements Op.
func (o *Unlink) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Parent)
	c.String(&o.Name, honeyant.MaxName+1)
	if c.Since(feature.Trash) {
		c.Bool(&o.Discard)
	}
	if c.Since(feature.TrashOrigins) {
		c.Bool(&o.Spent)
	}
}

func (o *Unlink) eval(tx *Tx) (Reply, error) {
	const op = "meta.Unlink"
	dir, i, err := tx.named(op, o.Volume, o.Parent, o.Name)
	if err != nil {
		return nil, err
	}
	if i.Attr.IsDir() {
		return nil, honeyant.E(op, honeyant.IsDir, o.Name, nil)
	}
	tx.policies(o.Volume).dropName(o.Parent, o.Name, i)
	tx.del(record.DentryKey(o.Volume, o.Parent, o.Name))
	var d *record.Deleted
	if !o.Discard {
		d = tx.trash(o.Volume).entryFor(dir, o.Name, i)
	}
	if d != nil && d.Origin != nil {
		d.Origin.Spent = o.Spent
	}
	tx.unlinked(o.Volume, i, d)
	tx.dirChanged(dir)
	tx.putInode(o.Volume, dir)
	return &RemovedReply{Attr: i.Attr, Dir: dir.Attr}, nil
}

// RemovedReply describes the inode that lost a name.
type RemovedReply struct {
	Attr honeyant.Attr // after the change; Nlink 0: that was its last name
	Dir  honeyant.Attr // the directory after the change
}

// Fields implements Reply.
func (r *RemovedReply) Fields(c *wire.Codec) {
	wire.Attr(c, &r.Attr)
	optionalAttr(c, &r.Dir)
}

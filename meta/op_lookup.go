package meta

import (
	"bytes"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Lookup finds a name in a directory; "." and ".." work.
type Lookup struct {
	Volume honeyant.VolumeID
	Parent honeyant.Ino
	Name   string
	// Details asks for EntryReply.Details. From level 4 on.
	Details bool
}

// Code implements Op.
func (*Lookup) Code() Code { return CodeLookup }

func (*Lookup) newReply() *EntryReply { return new(EntryReply) }

// Fields implements Op.
func (o *Lookup) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Parent)
	c.String(&o.Name, honeyant.MaxName+1)
	if c.Since(feature.Details) {
		c.Bool(&o.Details)
	}
}

func (o *Lookup) eval(tx *Tx) (Reply, error) {
	const op = "meta.Lookup"
	if len(o.Name) > honeyant.MaxName {
		return nil, honeyant.E(op, honeyant.NameTooLong, o.Name[:32]+"...", nil)
	}
	dir, err := tx.directory(op, o.Volume, o.Parent)
	if err != nil {
		return nil, err
	}
	switch o.Name {
	case ".":
		return &EntryReply{Attr: dir.Attr}, nil
	case "..":
		if dir, err = tx.directory(op, o.Volume, dir.Parent); err != nil {
			return nil, err
		}
		return &EntryReply{Attr: dir.Attr}, nil
	}
	i, err := tx.child(op, o.Volume, o.Parent, o.Name)
	if err != nil {
		return nil, err
	}
	reply := &EntryReply{Attr: i.Attr, Bare: i.Marks&record.MarkXattr == 0}
	if o.Details && tx.err == nil {
		reply.Details = detailsOf(tx, o.Volume, i)
	}
	return reply, nil
}

// Details is what the calls after a Lookup would ask for, as far as it is small. The lease on the
// inode covers it.
type Details struct {
	Target  string  // of a symlink
	Xattrs  []Xattr // all extended attributes, or none
	Told    bool    // Extents and Chunks describe the whole file
	Extents []honeyant.Extent
	Chunks  []honeyant.ChunkRef
}

// Xattr is an extended attribute.
type Xattr struct {
	Name  string
	Value []byte
}

// Bounds of the extended attributes in Details.
const (
	maxDetailXattrs = 16
	maxDetailBytes  = 4 << 10 // of their values
)

func (d *Details) fields(c *wire.Codec) {
	c.String(&d.Target, honeyant.MaxSymlink)
	xattrFields(c, &d.Xattrs)
	toldFields(c, &d.Told, &d.Extents, &d.Chunks)
}

func xattrFields(c *wire.Codec, all *[]Xattr) {
	wire.Slice(c, all, maxDetailXattrs, func(c *wire.Codec, x *Xattr) {
		c.String(&x.Name, honeyant.MaxName)
		c.Bytes(&x.Value, maxDetailBytes)
	})
}

// smallXattrs returns all extended attributes of an inode, or nil if they exceed the bounds.
func smallXattrs(t *Tx, v honeyant.VolumeID, ino honeyant.Ino) (all []Xattr) {
	left := maxDetailBytes
	t.xattrs(v).each(ino, func(name string, value []byte) bool {
		left -= len(value)
		if left < 0 || len(all) == maxDetailXattrs {
			all = nil
			return false
		}
		all = append(all, Xattr{name, bytes.Clone(value)})
		return true
	})
	return all
}

// detailsOf returns nil if they cannot be read. Nobody has asked for them yet, and a damaged file
// must keep a name by which it can be removed.
func detailsOf(t *Tx, v honeyant.VolumeID, i *record.Inode) *Details {
	d := &Details{Target: i.Target}
	if i.Marks&record.MarkXattr != 0 {
		d.Xattrs = smallXattrs(t, v, i.Attr.Ino)
	}
	if r := t.wholeFile(v, i, map[honeyant.ChunkID]honeyant.ChunkRef{}); r != nil {
		d.Told, d.Extents, d.Chunks = true, r.Extents, r.Chunks
	}
	if t.err != nil {
		t.err = nil
		return nil
	}
	return d
}

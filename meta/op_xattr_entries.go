package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ReadDirXattr returns one extended attribute of each entry of a directory that has it, a page at a
// time. From level 4 on.
type ReadDirXattr struct {
	Volume honeyant.VolumeID
	Dir    honeyant.Ino
	Name   string // of the attribute
	Cookie uint64 // these two from the last reply
	After  string
}

// Code implements Op.
func (*ReadDirXattr) Code() Code { return CodeReadDirXattr }

func (*ReadDirXattr) newReply() *DirXattrReply { return new(DirXattrReply) }

// Fields implements Op.
func (o *ReadDirXattr) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Dir)
	c.String(&o.Name, honeyant.MaxName+1)
	wire.Uint(c, &o.Cookie)
	c.String(&o.After, honeyant.MaxName+1)
}

func (o *ReadDirXattr) eval(tx *Tx) (Reply, error) {
	if err := CheckXattrName("meta.ReadDirXattr", o.Name); err != nil {
		return nil, err
	}
	listing, err := (&ReadDir{Volume: o.Volume, Dir: o.Dir, Cookie: o.Cookie, After: o.After}).eval(tx)
	if err != nil {
		return nil, err
	}
	page, left := listing.(*ReadDirReply), maxDirData
	r := &DirXattrReply{EOF: page.EOF}
	for _, e := range page.Entries {
		if left <= 0 {
			r.EOF = false
			break
		}
		if value, ok := tx.get(record.XattrKey(o.Volume, e.Ino, o.Name)); ok {
			r.Entries = append(r.Entries, EntryXattr{Name: e.Name, Ino: e.Ino, Type: e.Type, Value: value})
			left -= len(value)
		}
		r.Cookie, r.After = e.Cookie, e.Name
	}
	return r, nil
}

// EntryXattr is an entry of a directory with the value of an extended attribute.
type EntryXattr struct {
	Name  string
	Ino   honeyant.Ino
	Type  uint32 // type bits of the mode
	Value []byte
}

// DirXattrReply is one page of ReadDirXattr. It may be empty before the end.
type DirXattrReply struct {
	Entries []EntryXattr
	EOF     bool
	Cookie  uint64
	After   string
}

// Fields implements Reply.
func (r *DirXattrReply) Fields(c *wire.Codec) {
	wire.Slice(c, &r.Entries, maxDirEntries, func(c *wire.Codec, e *EntryXattr) {
		c.String(&e.Name, honeyant.MaxName)
		wire.Uint(c, &e.Ino)
		wire.Uint(c, &e.Type)
		c.Bytes(&e.Value, honeyant.MaxXattr)
	})
	c.Bool(&r.EOF)
	wire.Uint(c, &r.Cookie)
	c.String(&r.After, honeyant.MaxName)
}

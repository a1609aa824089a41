package meta

import (
	"cmp"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// GetOwner returns the tree that a path lies in. It involves no lease, so it misses names that are
// not flushed yet. From level 3 on.
type GetOwner struct {
	Volume honeyant.VolumeID
	Path   string // from the root of the volume
}

// Code implements Op.
func (*GetOwner) Code() Code { return CodeGetOwner }

func (*GetOwner) newReply() *OwnerReply { return new(OwnerReply) }

// Fields implements Op.
func (o *GetOwner) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	c.String(&o.Path, maxPath)
}

func (o *GetOwner) eval(tx *Tx) (Reply, error) {
	d := record.Dentry{Ino: honeyant.RootIno}
	for name := range strings.SplitSeq(o.Path, "/") {
		if name != "" && !tx.peek(record.DentryKey(o.Volume, d.Ino, name), d.Fields) {
			return nil, honeyant.E("meta.GetOwner", honeyant.NotExist, name, tx.err)
		}
	}
	ts := trees{tx, o.Volume}
	i, _ := ts.peek(d.Ino)
	return &OwnerReply{Ino: d.Ino, Owner: ts.describe(ts.load(i.Attr.Tree), true)}, nil
}

// OwnerReply is the inode at a path, and its tree.
type OwnerReply struct {
	Ino   honeyant.Ino
	Owner Owner
}

// Fields implements Reply.
func (r *OwnerReply) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Ino)
	r.Owner.fields(c)
}

// ListOwners lists the trees that have or had an owner. It involves no lease. From level 3 on.
type ListOwners struct {
	Volume honeyant.VolumeID
	Paths  bool
}

// Code implements Op.
func (*ListOwners) Code() Code { return CodeListOwners }

func (*ListOwners) newReply() *OwnersReply { return new(OwnersReply) }

// Fields implements Op.
func (o *ListOwners) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	c.Bool(&o.Paths)
}

func (o *ListOwners) eval(tx *Tx) (Reply, error) {
	ts := trees{tx, o.Volume}
	r := &OwnersReply{Self: ts.caller(), Epoch: tx.count(record.CounterEpoch)}
	for _, t := range ts.all() {
		r.Owners = append(r.Owners, ts.describe(t, o.Paths))
	}
	return r, nil
}

// OwnersReply lists trees by ascending ID.
type OwnersReply struct {
	Owners []Owner
	Self   honeyant.NodeID // the caller's machine
	Epoch  uint64          // the newest; a tree with a higher ID came after this list
}

// Fields implements Reply.
func (r *OwnersReply) Fields(c *wire.Codec) {
	wire.Slice(c, &r.Owners, maxTrees, func(c *wire.Codec, o *Owner) { o.fields(c) })
	wire.Uint(c, &r.Self)
	wire.Uint(c, &r.Epoch)
}

// ByID returns a tree, or the zero Owner.
func (r *OwnersReply) ByID(id honeyant.TreeID) Owner {
	if n, ok := slices.BinarySearchFunc(r.Owners, id, func(o Owner, id honeyant.TreeID) int { return cmp.Compare(o.ID, id) }); ok {
		return r.Owners[n]
	}
	return Owner{}
}

// ByDir returns the tree whose top is dir, or the zero Owner.
func (r *OwnersReply) ByDir(dir honeyant.Ino) Owner {
	if n := slices.IndexFunc(r.Owners, func(o Owner) bool { return o.Dir == dir }); n >= 0 {
		return r.Owners[n]
	}
	return Owner{}
}

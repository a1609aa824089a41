package record

import (
	"encoding/binary"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// MaxHolder bounds Tree.Holder, in bytes.
const MaxHolder = 128

// Tree is a directory tree that has an owner, or has had one. Its inodes name it in Attr.Tree. A
// number without a record means no tree.
type Tree struct {
	Dir    honeyant.Ino
	Node   honeyant.NodeID // the owner; 0: none
	Holder string          // the owner's label for people
	Epoch  uint64          // rises whenever the tree gets an owner
	// Out lists the machines from which the tree was taken. Each stays out until it takes the tree
	// again.
	Out     []honeyant.NodeID
	Asked   bool // another machine is taking it by force
	Marking bool // some of its inodes do not name it yet

	rest string // see wire.Codec.Keep
}

// Fields encodes or decodes the record.
func (t *Tree) Fields(c *wire.Codec) {
	Version(c, "tree")
	t.Nested(c)
	c.Keep(&t.rest)
}

// Nested encodes or decodes the tree as a part of a message.
func (t *Tree) Nested(c *wire.Codec) {
	wire.Uint(c, &t.Dir)
	wire.Uint(c, &t.Node)
	c.String(&t.Holder, MaxHolder)
	wire.Uint(c, &t.Epoch)
	wire.Slice(c, &t.Out, 1<<16, wire.Uint)
	c.Bool(&t.Asked)
	c.Bool(&t.Marking)
}

// KeepsOut reports whether the tree was taken from a machine.
func (t *Tree) KeepsOut(n honeyant.NodeID) bool { return slices.Contains(t.Out, n) }

// Admits reports whether a machine may change the tree. The zero Tree admits all.
func (t *Tree) Admits(n honeyant.NodeID) bool {
	if t.Node != 0 {
		return t.Node == n
	}
	return !t.KeepsOut(n)
}

// TreeKey returns the key of a tree.
func TreeKey(v honeyant.VolumeID, id honeyant.TreeID) []byte {
	return binary.BigEndian.AppendUint32(VolumeKey(TabTree, v, 4), uint32(id))
}

// MarkKey returns the key of a directory whose entries do not name their tree yet.
func MarkKey(v honeyant.VolumeID, id honeyant.TreeID, dir honeyant.Ino) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(VolumeKey(TabMark, v, 12), uint32(id)), uint64(dir))
}

package meta

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// Each inode of a tree with an owner names that tree (Attr.Tree), and putInode refuses the changes
// of other machines (M15). An inode without a tree costs one comparison.

// trees are the steps of an operation that concern the owners in a volume.
type trees inVolume

// tree is a tree's record with its ID. The zero value is no tree.
type tree struct {
	id honeyant.TreeID
	record.Tree
}

func (ts trees) load(id honeyant.TreeID) (t tree) {
	if id != 0 && ts.tx.load(record.TreeKey(ts.v, id), t.Fields) {
		t.id = id
	}
	return t
}

// put stores a tree. Sessions hear of that with their next renewal (Renewal.Owners).
func (ts trees) put(t *tree) {
	ts.tx.store(record.TreeKey(ts.v, t.id), t.Fields)
	ts.tx.next(record.CounterOwners)
}

// drop deletes a tree. Its inodes keep the number, which is never used again.
func (ts trees) drop(id honeyant.TreeID) {
	ts.tx.del(record.TreeKey(ts.v, id))
	ts.tx.next(record.CounterOwners)
}

func (ts trees) all() (list []tree) {
	prefix := record.VolumeKey(record.TabTree, ts.v, 0)
	ts.tx.scan(prefix, kv.PrefixEnd(prefix), func(k, value []byte) bool {
		t := tree{id: honeyant.TreeID(binary.BigEndian.Uint32(k[5:]))}
		ts.tx.fail(wire.Unmarshal(value, t.Fields))
		list = append(list, t)
		return true
	})
	return list
}

// peek reads an inode without involving its lease, so that a machine that waits for a tree neither
// disturbs its owner nor waits for it.
func (ts trees) peek(ino honeyant.Ino) (i *record.Inode, ok bool) {
	i = new(record.Inode)
	return i, ts.tx.peek(record.InoKey(record.TabInode, ts.v, ino), i.Fields)
}

// at returns the tree whose top is dir.
func (ts trees) at(dir honeyant.Ino) tree {
	if i, ok := ts.peek(dir); ok {
		if t := ts.load(i.Attr.Tree); t.Dir == dir {
			return t
		}
	}
	return tree{}
}

// around returns the tree that a directory lies in, even if MarkTree has not reached it yet.
func (ts trees) around(dir *record.Inode) tree {
	for up := range ts.tx.ancestors(ts.v, dir) {
		if t := ts.load(up.Attr.Tree); t.id != 0 {
			return t
		}
	}
	return tree{}
}

// maxTreePath bounds the paths in a list of trees, so that maxTrees of them fit in a reply.
const maxTreePath = 700

// path returns a directory's path. A long one loses its beginning.
func (ts trees) path(dir honeyant.Ino) (at string) {
	i, ok := ts.peek(dir)
	if !ok {
		return ""
	}
	for up := range ts.tx.ancestors(ts.v, i) {
		if len(at)+len(up.Name) > maxTreePath-len("/.../") {
			return "/..." + at
		}
		if up.Attr.Ino != honeyant.RootIno {
			at = "/" + up.Name + at
		}
	}
	return at
}

// caller returns the machine of the calling session, or 0.
func (ts trees) caller() honeyant.NodeID {
	var s sessionRecord
	ts.tx.load(record.SessionKey(ts.tx.Session), s.fields)
	return s.Node
}

// admits reports whether the caller may change an inode.
func (ts trees) admits(i *record.Inode) bool {
	t := ts.load(i.Attr.Tree)
	return t.id == 0 || t.Admits(ts.caller())
}

// guard fails the operation unless it may change an inode that names a tree. A tree ends with its
// top directory. A session's local changes need no check: it gets no lease where it may not write,
// and the leader checks each of them in the Flush.
func (ts trees) guard(i *record.Inode) {
	if ts.tx.Shadow {
		return
	}
	t := ts.load(i.Attr.Tree)
	if t.id != 0 && needsOwner(ts.tx.op, ts.tx.Session) && !t.Admits(ts.caller()) {
		if o := ts.describe(t, true); ts.tx.Session == 0 {
			ts.tx.fail(o.RestoreRefusal())
		} else {
			ts.tx.fail(o.Refusal())
		}
	}
	if t.id != 0 && t.Dir == i.Attr.Ino && i.Attr.Nlink == 0 {
		ts.drop(t.id)
	}
}

// needsOwner reports whether an operation is subject to ownership. Without a session, that is what
// a restore does. Policies, quotas, a volume's claim and the leader's upkeep go on in any tree.
func needsOwner(op Op, s honeyant.SessionID) bool {
	switch op := op.(type) {
	case *TakeOwner, *MarkTree, *EndLog:
		return false
	case *SetXattr:
		updatesMarker := op.Name == record.XattrVolume && op.Replace
		return s != 0 || !updatesMarker
	case *Make, *Link, *Unlink, *Rmdir, *Rename, *SetAttr, *RemoveXattr, *Commit, *Punch, *Allocate, *Clone,
		*CloneEntries, *Follow, *Undelete, *Carry:
		return true
	}
	return s != 0
}

// mark makes an inode name a tree. A directory's entries follow in MarkTree.
func (ts trees) mark(i *record.Inode, id honeyant.TreeID) {
	if i.Attr.Tree != id && i.Attr.IsDir() {
		ts.tx.put(record.MarkKey(ts.v, id, i.Attr.Ino), nil)
	}
	i.Attr.Tree = id
}

func errCrossTree(i *record.Inode) error {
	return honeyant.E("meta.Owner", honeyant.CrossDevice, record.InoString(i.Attr.Ino), errors.New("it would enter or leave a tree with an owner; copy it instead"))
}

// move accounts for a rename. Only a file with one name can cross the border of a tree: a directory
// would need a walk, and another name would stay on the other side.
func (ts trees) move(i, from, to *record.Inode) {
	if i.Attr.Tree == from.Attr.Tree && i.Attr.Tree == to.Attr.Tree || i.Attr.Ino.InSnapshot() {
		return
	}
	if ts.tx.Shadow {
		ts.tx.fail(shadow.ErrNotHeld)
		return
	}
	ts.guard(i) // it may lose its mark
	switch old, next := ts.around(from), ts.around(to); {
	case !i.Attr.IsDir() && i.Attr.Nlink == 1:
		ts.mark(i, next.id)
	case old.id != next.id:
		ts.tx.fail(errCrossTree(i))
	case next.id != 0 && ts.load(i.Attr.Tree).id == 0:
		ts.mark(i, next.id) // MarkTree may have passed its new place
	case next.id != 0 && i.Attr.Tree != next.id:
		ts.tx.fail(errCrossTree(i))
	}
}

// link accounts for a new name of an inode. All its names must lie in one tree.
func (ts trees) link(i, dir *record.Inode) {
	if i.Attr.Tree == dir.Attr.Tree || i.Attr.Ino.InSnapshot() {
		return
	}
	if ts.tx.Shadow {
		ts.tx.fail(shadow.ErrNotHeld)
		return
	}
	ts.guard(i)
	own, next := ts.load(i.Attr.Tree), ts.around(dir)
	if own.id != next.id && i.Attr.Nlink > 0 && (own.id != 0 || !next.Marking) {
		ts.tx.fail(errCrossTree(i))
	}
	ts.mark(i, next.id)
}

// describe returns a tree as replies show it.
func (ts trees) describe(t tree, withPath bool) Owner {
	o := Owner{ID: t.id, Tree: t.Tree}
	if t.Node != 0 {
		n, _ := ts.tx.node(t.Node)
		o.Name, o.Silent = n.Node.Name, ts.tx.Silent != nil && ts.tx.Silent(t.Node)
	}
	if withPath && t.id != 0 {
		o.Path = ts.path(t.Dir)
	}
	return o
}

// Owner is a tree and its owner. The zero value is no tree.
type Owner struct {
	ID honeyant.TreeID
	record.Tree
	Name   string // of the owner
	Silent bool   // another machine may take the tree without force
	Path   string // from the root of the volume; may be left out
}

func (o *Owner) fields(c *wire.Codec) {
	wire.Uint(c, &o.ID)
	o.Nested(c)
	c.String(&o.Name, 255)
	c.Bool(&o.Silent)
	c.String(&o.Path, maxTreePath)
}

// Who names the owner for people.
func (o *Owner) Who() string {
	who := o.Node.String()
	if o.Name != "" && o.Name != who {
		who += " (" + o.Name + ")"
	}
	return who
}

// Refusal returns the error for a change by a machine that the tree does not admit.
func (o *Owner) Refusal() error {
	why := errors.New("the directory was taken from this machine, which must run `honeyant owner take` to change it again")
	if o.Node != 0 {
		why = fmt.Errorf("%s owns the directory; see `honeyant owner ls`", o.Who())
	}
	return honeyant.E("meta.Owner", honeyant.ReadOnly, o.Path, why)
}

// RestoreRefusal returns the error for a restore into a tree with an owner.
func (o *Owner) RestoreRefusal() error {
	if o.Holder == "run" { // a release would kill the service, and another machine would take it
		return honeyant.E("meta.Owner", honeyant.ReadOnly, o.Path, fmt.Errorf("%s owns the directory for a service. `honeyant restore PATH@WHEN --yes` stops and starts a service of the colony. "+
			"Or stop it first, with `honeyant service rm` or its units, or restore to another place with --to", o.Who()))
	}
	return honeyant.E("meta.Owner", honeyant.ReadOnly, o.Path, fmt.Errorf("%s owns the directory; run `honeyant owner release` there first, or restore to another place with --to", o.Who()))
}

// Busy returns the error for a machine that wants the tree while its owner is alive.
func (o *Owner) Busy() error {
	label := ""
	if o.Holder != "" {
		label = fmt.Sprintf(" for %q", o.Holder)
	}
	return honeyant.E("meta.Owner", honeyant.Conflict, o.Path, fmt.Errorf("%s owns the directory%s; release it there, or use `honeyant owner take --force`", o.Who(), label))
}

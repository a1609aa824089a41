package meta

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// TakeOwner makes the caller's machine the owner of the tree at a directory. If the tree is new,
// MarkTree must follow. If it is taken from another machine, all sessions of that machine end in
// the same batch, and with them its journal, its locks and its calls in flight. From level 3 on.
//
// It returns Conflict while the owner is not silent, and Stale if the epoch is not Known.
type TakeOwner struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Holder string
	// Known is the tree's epoch when the machine last fenced its descriptors; 0: there was no tree.
	Known uint64
	Ask   bool // only ask the present owner to give the tree up
	Force bool // take it from an owner that is not silent
}

// maxTrees bounds the trees of a volume, so that one reply lists them all.
const maxTrees = limit.MaxOwners

// Code implements Op.
func (*TakeOwner) Code() Code { return CodeTakeOwner }

func (*TakeOwner) newReply() *TakeOwnerReply { return new(TakeOwnerReply) }

// Fields implements Op.
func (o *TakeOwner) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	c.String(&o.Holder, record.MaxHolder)
	wire.Uint(c, &o.Known)
	c.Bool(&o.Ask)
	c.Bool(&o.Force)
}

func (o *TakeOwner) eval(tx *Tx) (Reply, error) {
	const op = "meta.TakeOwner"
	if err := NeedLevel(tx.Level, feature.Owners); err != nil {
		return nil, err
	}
	ts := trees{tx, o.Volume}
	self, t := ts.caller(), ts.at(o.Ino)
	switch {
	case self == 0 || len(o.Holder) > record.MaxHolder:
		return nil, honeyant.E(op, honeyant.Invalid, "", errors.New("it needs a machine's session and a short label"))
	case t.Node == self:
		if t.Holder != o.Holder {
			t.Holder = o.Holder
			ts.put(&t)
		}
		return &TakeOwnerReply{Tree: t.id, Epoch: t.Epoch}, nil
	case t.Epoch != o.Known:
		return nil, honeyant.E(op, honeyant.Stale, "", fmt.Errorf("the epoch is %d, not %d", t.Epoch, o.Known))
	case o.Ask:
		if t.Node != 0 && !t.Asked {
			t.Asked = true
			ts.put(&t)
		}
		return &TakeOwnerReply{}, nil
	case t.Node != 0:
		if owner := ts.describe(t, false); !owner.Silent && !o.Force {
			return nil, owner.Busy()
		}
		var over []honeyant.SessionID
		eachSession(tx, func(id honeyant.SessionID, s *sessionRecord) {
			if s.Node == t.Node {
				over = append(over, id)
			}
		})
		for _, id := range over {
			expireSession(tx, id)
		}
		t.Out = append(t.Out, t.Node)
	}
	from := t.Node
	t.Node, t.Holder, t.Epoch, t.Asked = self, o.Holder, tx.next(record.CounterEpoch), false
	t.Out = slices.DeleteFunc(t.Out, func(id honeyant.NodeID) bool {
		n, _ := tx.node(id)
		return id == self || n.Node.State == honeyant.NodeRemoved
	})
	if t.id == 0 {
		if err := o.plant(op, ts, &t); err != nil {
			return nil, err
		}
	}
	ts.put(&t)
	return &TakeOwnerReply{Tree: t.id, Epoch: t.Epoch, From: from}, nil
}

// plant makes a directory the top of a new tree, which has the number of its first epoch.
func (o *TakeOwner) plant(op string, ts trees, t *tree) error {
	if _, there := ts.peek(o.Ino); !there && !o.Ino.InSnapshot() {
		return honeyant.E(op, honeyant.NotExist, "", errors.New("the directory was removed"))
	}
	dir, err := ts.tx.configurable(op, o.Volume, o.Ino)
	if err != nil {
		return err
	}
	all := ts.dropIdle(ts.all())
	switch outer := ts.around(dir); {
	case o.Ino == honeyant.RootIno:
		return honeyant.E(op, honeyant.Invalid, "", errors.New("the whole volume cannot have an owner; choose a directory in it"))
	case outer.id != 0:
		return errNested(ts, "lies in", outer)
	case len(all) >= maxTrees || t.Epoch > math.MaxUint32:
		return limit.Owners.Refusal(op)
	}
	if dir.Attr.Nlink == 2 { // it has no subdirectory, like each new volume of a container
		all = nil
	}
	for _, inner := range all {
		top, _ := ts.peek(inner.Dir)
		for up := range ts.tx.ancestors(o.Volume, top) {
			if up.Attr.Ino == o.Ino {
				return errNested(ts, "contains", inner)
			}
		}
	}
	t.id, t.Dir, t.Marking = honeyant.TreeID(t.Epoch), o.Ino, true
	ts.mark(dir, t.id)
	dir.Attr.Version++
	ts.tx.putInode(o.Volume, dir)
	return nil
}

func errNested(ts trees, how string, other tree) error {
	return honeyant.E("meta.Owner", honeyant.Invalid, "", fmt.Errorf(
		"owners cannot be nested, and it %s %s of the volume, which has or had one; take that, or run `honeyant owner rm` on it", how, ts.path(other.Dir)))
}

// TakeOwnerReply names the caller's tree. It is empty after Ask.
type TakeOwnerReply struct {
	Tree  honeyant.TreeID
	Epoch uint64
	From  honeyant.NodeID // the machine whose sessions have ended; 0: none
}

// Fields implements Reply.
func (r *TakeOwnerReply) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Tree)
	wire.Uint(c, &r.Epoch)
	wire.Uint(c, &r.From)
}

package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// ReleaseOwner leaves a tree without an owner. It returns Stale unless the caller's machine owns
// the tree in that epoch. A machine that was asked to give it up stays out. From level 3 on.
type ReleaseOwner struct {
	Volume honeyant.VolumeID
	Tree   honeyant.TreeID
	Epoch  uint64
	// Forget also makes the tree an ordinary directory. Any machine may do that while the tree has
	// no owner.
	Forget bool
}

// Code implements Op.
func (*ReleaseOwner) Code() Code { return CodeReleaseOwner }

func (*ReleaseOwner) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *ReleaseOwner) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Tree)
	wire.Uint(c, &o.Epoch)
	c.Bool(&o.Forget)
}

func (o *ReleaseOwner) eval(tx *Tx) (Reply, error) {
	ts := trees{tx, o.Volume}
	switch t := ts.load(o.Tree); {
	case t.id == 0:
	case t.Epoch != o.Epoch || t.Node != 0 && t.Node != ts.caller():
		return nil, honeyant.E("meta.ReleaseOwner", honeyant.Stale, "", errors.New("the directory has been taken again since"))
	case o.Forget:
		ts.drop(t.id)
	case t.Node != 0:
		if t.Asked {
			t.Out = append(t.Out, t.Node)
		}
		t.Node, t.Holder, t.Asked = 0, "", false
		ts.put(&t)
	}
	return &Done{}, nil
}

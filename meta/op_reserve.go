package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ReserveInodes reserves inode numbers for the calling session, which assigns them to inodes that
// it creates under exclusive leases. Unused numbers are never handed out again.
type ReserveInodes struct {
	Count uint32 // at most MaxReserve
}

// MaxReserve bounds the inode numbers of one ReserveInodes.
const MaxReserve = 1 << 16

// Code implements Op.
func (*ReserveInodes) Code() Code { return CodeReserveInodes }

func (*ReserveInodes) newReply() *ReservedReply { return new(ReservedReply) }

// Fields implements Op.
func (o *ReserveInodes) Fields(c *wire.Codec) { wire.Uint(c, &o.Count) }

func (o *ReserveInodes) eval(tx *Tx) (Reply, error) {
	if o.Count == 0 || o.Count > MaxReserve {
		return nil, honeyant.E("meta.ReserveInodes", honeyant.Invalid, "", fmt.Errorf("%d numbers", o.Count))
	}
	last := tx.count(record.CounterInode)
	tx.setCount(record.CounterInode, last+uint64(o.Count))
	return &ReservedReply{First: honeyant.Ino(last + 1)}, nil
}

// ReservedReply holds the first of a range of consecutive numbers.
type ReservedReply struct {
	First honeyant.Ino
}

// Fields implements Reply.
func (r *ReservedReply) Fields(c *wire.Codec) { wire.Uint(c, &r.First) }

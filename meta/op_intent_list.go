package meta

import (
	"cmp"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ListIntents lists the replicas that are being created, in chunk order. A new leader uses it to
// cancel abandoned ones (HealEnd with generation 0).
type ListIntents struct {
	Volume honeyant.VolumeID
	After  honeyant.ChunkID // list only chunks after this one
	Limit  uint32           // 0: 1024
}

// Code implements Op.
func (*ListIntents) Code() Code { return CodeListIntents }

func (*ListIntents) newReply() *IntentsReply { return new(IntentsReply) }

// Fields implements Op.
func (o *ListIntents) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.After)
	wire.Uint(c, &o.Limit)
}

func (o *ListIntents) eval(tx *Tx) (Reply, error) {
	limit := min(int(o.Limit), maxListed)
	limit = cmp.Or(limit, 1024)
	lower := record.VolumeKey(record.TabIntent, o.Volume, 0)
	if !o.After.IsZero() {
		lower = kv.PrefixEnd(record.ChunkKey(record.TabIntent, o.Volume, o.After))
	}
	r := &IntentsReply{EOF: true}
	tx.scanIntents(lower, kv.PrefixEnd(record.VolumeKey(record.TabIntent, o.Volume, 0)), func(i Intent) bool {
		// Never split one chunk's intents between replies.
		if n := len(r.Intents); n >= limit && r.Intents[n-1].Chunk != i.Chunk {
			r.EOF = false
			return false
		}
		r.Intents = append(r.Intents, i)
		return true
	})
	return r, nil
}

// IntentsReply is one page of intents.
type IntentsReply struct {
	Intents []Intent
	EOF     bool
}

// Fields implements Reply.
func (r *IntentsReply) Fields(c *wire.Codec) {
	c.Bool(&r.EOF)
	wire.Slice(c, &r.Intents, 1<<16, func(c *wire.Codec, i *Intent) { i.Fields(c) })
}

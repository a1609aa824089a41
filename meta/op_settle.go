package meta

import "github.com/honeyant/honeyant/internal/rpc/wire"

// Settle raises a session's low-water mark (rule 10), from level 4 on. A commit cannot pass its own
// chunks, so without it the last ones of a session would never be rewritten.
type Settle struct {
	LowWater uint64 // as in Commit
}

// Code implements Op.
func (*Settle) Code() Code { return CodeSettle }

func (*Settle) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *Settle) Fields(c *wire.Codec) { wire.Uint(c, &o.LowWater) }

// eval changes nothing: the mark is kept in the call's slot.
func (*Settle) eval(*Tx) (Reply, error) { return &Done{}, nil }

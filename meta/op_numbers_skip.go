package meta

import (
	"math/rand/v2"

	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// SkipNumbers advances the ID counters. A leader runs it when it cannot tell whether its disk was
// rolled back, to skip IDs that it may have handed out and forgotten (rule 6). Only the leader runs
// it.
type SkipNumbers struct {
	By uint64
}

// Skip returns a SkipNumbers that skips less than a promotion of the other machine would. The
// distance is random, because the forgotten changes may have included a skip too.
func Skip() *SkipNumbers { return &SkipNumbers{By: incarnationGap/4 + rand.Uint64N(incarnationGap/2)} }

// Code implements Op.
func (*SkipNumbers) Code() Code { return CodeSkipNumbers }

func (*SkipNumbers) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *SkipNumbers) Fields(c *wire.Codec) { wire.Uint(c, &o.By) }

func (o *SkipNumbers) eval(tx *Tx) (Reply, error) {
	tx.skipNumbers(min(o.By, incarnationGap))
	return &Done{}, nil
}

// skipNumbers advances the counters behind inodes and chunk IDs.
func (t *Tx) skipNumbers(by uint64) {
	for _, counter := range []string{record.CounterInode, record.CounterData, record.CounterSession, record.CounterIntent} {
		t.setCount(counter, t.count(counter)+by)
	}
}

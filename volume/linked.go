package volume

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Linked answers the operations inside linked buckets. Options.Chunks reads their chunks.
type Linked interface {
	Answers(op meta.Op) bool
	Do(ctx context.Context, colony meta.Doer, op meta.Op) (meta.Reply, error)
}

// linkedLease is how long a front end may keep a name or attributes from a linked bucket. Nothing
// invalidates them: a bucket does not announce its changes.
const linkedLease = time.Second

// route sends op to the linked buckets if it concerns one, else to the colony.
func (v *Volume) route(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if v.o.Linked != nil && v.o.Linked.Answers(op) {
		return v.o.Linked.Do(ctx, colonyDoer{v}, op)
	}
	return v.do(ctx, op)
}

type colonyDoer struct{ v *Volume }

// Do implements meta.Doer.
func (d colonyDoer) Do(ctx context.Context, op meta.Op) (meta.Reply, error) { return d.v.do(ctx, op) }

// lockLinked grants every shared lock and no exclusive one, so no lock has to be recorded.
func lockLinked(lock meta.FileLock) error {
	if lock.Write {
		return honeyant.E("volume.SetLock", honeyant.ReadOnly, "", errors.New("a linked bucket has only shared locks"))
	}
	return nil
}

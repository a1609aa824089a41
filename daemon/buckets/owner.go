package buckets

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
)

// proofValid is how long a reading of the marker allows deletions.
const proofValid = 10 * time.Second

var (
	errNoMarker = errors.New(markerKey + " is missing or damaged, so the bucket cannot restore the colony")
	errRestored = errors.New("the colony was restored from it and another copy owns it, so this one only reads there; shut one of the two down")
	errTrial    = errors.New("this colony is a trial restore, which only reads its buckets")
)

// canRead reports whether the problem that this node has with a bucket concerns only writes.
func (e *entry) canRead() bool {
	err := cmp.Or(e.failure.Load(), e.disowned.Load())
	return err != nil && slices.ContainsFunc([]error{errOvertaken, errNoMarker, errRestored, bucket.ErrFull}, func(known error) bool {
		return errors.Is(*err, known)
	})
}

// AffectsReads reports whether a node's problem in the ledger may keep objects from being read.
// Below level 9 the ledger does not say, so this node goes by its own problem.
func (t *Table) AffectsReads(id honeyant.StoreID, a Account, node honeyant.NodeID) bool {
	if wire.LevelOf(t.o.Map()) < feature.TypedCauses {
		return !t.entry(id).canRead()
	}
	return !a.CanRead[node]
}

// readOnly returns why the colony must not change the bucket, or nil.
func (c *Config) readOnly() error {
	switch {
	case c.Trial:
		return errTrial
	case c.ReadOnly:
		return errReadOnly
	case c.Overtaken:
		return errOvertaken
	case c.Taken:
		return errRestored
	}
	return nil
}

// ownedBy reports whether the marker names a colony, or one that it descends from.
func (m marker) ownedBy(c *Config, incarnation uint32) bool {
	return m.Owner == c.Owner && m.Incarnation <= incarnation
}

// incarnation returns the committed one: just after a restore, the map may still have the last.
func incarnation(ctx context.Context, d meta.Doer) (uint32, error) {
	r, err := meta.Do(ctx, d, &meta.ListNodes{})
	if err != nil {
		return 0, err
	}
	return r.Map.Incarnation, nil
}

// Owned reads the bucket's marker, and fails unless it is intact and names this colony. If it names
// another, or the bucket has a foreign backup, all nodes stop writing there.
func (t *Table) Owned(ctx context.Context, id honeyant.StoreID) error {
	e := t.entry(id)
	conn, err := t.connect(ctx, e)
	if err != nil {
		return err
	}
	if conn.config.Guest() {
		return conn.config.readOnly()
	}
	began := time.Now()
	switch err = t.prove(ctx, conn); {
	case err == nil:
		e.disowned.Store(nil)
		conn.proven.Store(&began)
	case errors.Is(err, errOvertaken):
		e.disowned.Store(&err)
		conn.proven.Store(nil)
		return err
	case errors.Is(err, errNoMarker), errors.Is(err, errRestored):
		e.disowned.Store(&err)
		conn.proven.Store(nil)
	default:
		return err
	}
	if taken := errors.Is(err, errRestored); taken != conn.config.Taken && !errors.Is(err, errNoMarker) {
		return errors.Join(err, t.amend(ctx, conn, func(c *Config) { c.Taken = taken }))
	}
	return err
}

// prove checks the marker. After a promotion or restore it locks the older incarnations out.
func (t *Table) prove(ctx context.Context, conn *connection) error {
	if !conn.config.Taken {
		if err := conn.guard.look(ctx); err != nil {
			return err
		}
	}
	mine, err := incarnation(ctx, t.o.Meta)
	if err != nil {
		return err
	}
	m, err := readMarker(ctx, conn.client)
	switch {
	case objects.Damaged(err), err == nil && m.ID != conn.config.ID:
		return errNoMarker
	case err != nil:
		return err
	case !m.ownedBy(&conn.config, mine):
		return errRestored
	case m.Incarnation < mine:
		m.Incarnation = mine
		return m.refresh(ctx, conn.client)
	}
	return nil
}

// mayDelete is Owned, unless that has just succeeded.
func (t *Table) mayDelete(ctx context.Context, conn *connection) error {
	if err := conn.proving.Acquire(ctx, 1); err != nil {
		return err
	}
	defer conn.proving.Release(1)
	if at := conn.proven.Load(); at != nil && time.Since(*at) < proofValid {
		return nil
	}
	return t.Owned(ctx, conn.config.Store)
}

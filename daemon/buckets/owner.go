package buckets

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
)

// proofValid is how long a reading of the marker allows deletions.
const proofValid = 10 * time.Second

// twoOwners ends errRestored in all versions.
const twoOwners = "shut one of the two down"

var (
	errNoMarker = errors.New(markerKey + " is missing or damaged, so the bucket cannot restore the colony")
	errRestored = errors.New("the colony was restored from it and another copy owns it, so this one only reads there; " + twoOwners)
	errTrial    = errors.New("this colony is a trial restore, which only reads its buckets")
)

// AffectsReads reports whether a problem from the ledger may keep objects from being read.
func AffectsReads(problem string) bool {
	if strings.HasSuffix(problem, errOvertaken.Error()) {
		return false
	}
	return !strings.HasSuffix(problem, errNoMarker.Error()) && !strings.HasSuffix(problem, twoOwners) && !strings.Contains(problem, bucket.ErrFull.Error())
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

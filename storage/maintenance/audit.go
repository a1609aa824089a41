package maintenance

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/objects"
)

// audit compares a bucket with the metadata. Both list chunks by ID, so it holds one page of each.
type audit struct {
	s       *Service
	m       *honeyant.Map
	store   honeyant.StoreID
	objects *objects.Store

	confirmed   uint32                        // see confirmedSetting
	released    bool                          // the bucket has been this colony's for a whole quarantine since then
	lowWater    map[honeyant.SessionID]uint64 // of the live sessions
	nextSession honeyant.SessionID

	bad     badItems
	strays  strays
	missing uint64
	packed  bool // compare has met a member of a pack
	soon    bool // a lost object has just been reported, so that another one may be adopted now
	again   bool // a far copy in progress or a lost object kept another one from being adopted
}

func (s *Service) newAudit(ctx context.Context, m *honeyant.Map, store honeyant.StoreID) (a *audit, err error) {
	a = &audit{s: s, m: m, store: store}
	if a.objects, err = s.o.Buckets.Open(ctx, store); err != nil {
		return nil, err
	}
	if a.confirmed, err = s.confirmed(ctx); err != nil {
		return nil, err
	}
	a.lowWater, a.nextSession, err = s.inventory.liveSessions(ctx)
	return a, err
}

// run reports missing objects, and adopts or quarantines unknown ones.
func (a *audit) run(ctx context.Context, p *worker.Pace) error {
	a.beginStrays()
	err := a.compare(ctx, func(n objects.Name, c *meta.ChunkInfo) error {
		if !a.kept(n) {
			a.strays.unlisted++
		}
		bad, err := a.bad.try(ctx, "the audit", n.ID, func() error { return a.judgeUnknown(ctx, p, n, c, a.stray) })
		if bad { // its chunk may need it by now
			a.s.collect.with(a.store, func(g *garbage) { delete(g.since, n) })
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := a.auditPacks(ctx, p); err != nil {
		return err
	}
	list, err := backup.Summary(ctx, a.s.o.Meta)
	if err != nil {
		return err
	}
	for o, err := range a.objects.List(ctx, objects.Backups) {
		if err != nil {
			return err
		}
		if !list.Names(o.ID) && !a.kept(o.Name) && list.Garbage(o.ID, a.confirmed) && !a.held(o.Name) && !a.s.o.Unsure() {
			a.stray(o.Name, nil)
		}
	}
	return a.endStrays(ctx)
}

// judgeUnknown adopts a copy that the metadata does not list, spares it, or passes it to stray.
func (a *audit) judgeUnknown(ctx context.Context, p *worker.Pace, n objects.Name, c *meta.ChunkInfo, stray func(objects.Name, *meta.ChunkInfo)) error {
	if adopted, err := a.adopt(ctx, n, c); adopted || err != nil {
		return errors.Join(err, p.Wait(ctx))
	}
	lowWater, alive := a.lowWater[n.ID.Session()]
	uncommitted := alive && n.ID.Counter() >= lowWater || n.ID.Session() >= a.nextSession || a.s.writing(n.ID)
	if uncommitted || a.held(n) || a.s.o.Unsure() {
		return nil
	}
	listed, err := a.listed(ctx, n) // the page of chunks may be old
	if !listed {
		stray(n, c)
	}
	return err
}

// compare reports missing objects, and passes unknown ones on with their chunk, if that is alive.
func (a *audit) compare(ctx context.Context, unknown func(objects.Name, *meta.ChunkInfo) error) error {
	next, stop := iter.Pull2(a.objects.List(ctx, objects.Chunks))
	defer stop()
	o, listErr, more := next()
	err := a.s.chunks(ctx, meta.ListChunks{}, func(c meta.ChunkInfo) error {
		r, listed := replicaIn(&c, a.store)
		if (objects.Name{Generation: r.Generation}).Packed() { // comparePacks looks for it
			listed, a.packed = false, true
		}
		if listed {
			a.strays.listed++
		}
		want, found, other := objects.Name{ID: c.ID, Generation: r.Generation}, false, false
		for ; more && listErr == nil && bytes.Compare(o.ID[:], c.ID[:]) <= 0; o, listErr, more = next() {
			var err error
			switch {
			case o.Name == want:
				found = o.Whole
			case o.ID == c.ID:
				other, err = true, unknown(o.Name, &c)
			default:
				err = unknown(o.Name, nil)
			}
			if err != nil {
				return err
			}
		}
		if listErr != nil || !listed || found || r.Dropping {
			return listErr
		}
		return a.checkAbsent(ctx, &c, r, other)
	})
	for ; err == nil && more; o, listErr, more = next() {
		if err = listErr; err == nil {
			err = unknown(o.Name, nil)
		}
	}
	return err
}

// checkAbsent reports a replica that the listing lacks, unless it is newer. other says that the
// bucket may have another copy to adopt.
func (a *audit) checkAbsent(ctx context.Context, c *meta.ChunkInfo, r record.ReplicaInfo, other bool) error {
	if r.Bad {
		a.missing++
		return nil
	}
	return a.bad.pass(ctx, "the audit", c.ID, func() error {
		err := a.objects.Check(ctx, objects.Name{ID: c.ID, Generation: r.Generation})
		if objects.Damaged(err) {
			a.missing, a.again = a.missing+1, a.again || other
			a.soon = a.soon || other && a.held(objects.Name{ID: c.ID})
			_, err = a.s.report(ctx, c.ID, r.Replica, err)
		}
		return err
	})
}

func replicaIn(c *meta.ChunkInfo, store honeyant.StoreID) (record.ReplicaInfo, bool) {
	if i := slices.IndexFunc(c.Replicas, func(r record.ReplicaInfo) bool { return r.Store == store }); i >= 0 {
		return c.Replicas[i], true
	}
	return record.ReplicaInfo{}, false
}

// kept reports whether an older recovery point needs an object (J13).
func (a *audit) kept(n objects.Name) bool {
	return a.s.o.Past.Needs(n.ID, honeyant.Replica{Store: a.store, Generation: n.Generation})
}

// held reports whether an object is from another incarnation, which may still need it (J4).
func (a *audit) held(n objects.Name) bool {
	return n.ID.Incarnation() != a.m.Incarnation && (n.ID.Incarnation() >= a.confirmed || !a.released)
}

func (a *audit) listed(ctx context.Context, n objects.Name) (bool, error) {
	return a.s.inventory.listed(ctx, suspect{a.store, n.ID, n.Generation})
}

// needed is the last check before a deletion. It reports true if it fails.
func (a *audit) needed(ctx context.Context, n objects.Name) (bool, error) {
	if n.IsPack() {
		return a.packNeeded(ctx, n)
	}
	listed, err := a.listed(ctx, n)
	return listed || err != nil || a.held(n), err
}

// delete removes an object unless something needs it.
func (a *audit) delete(ctx context.Context, n objects.Name) error {
	if needed, err := a.needed(ctx, n); needed {
		return err
	}
	err := a.objects.Delete(ctx, n)
	if err == nil && !n.ID.IsBackup() {
		a.s.collect.released.add(ctx, a.s, a.store, -1)
	}
	return err
}

// countMissing returns the part of an audit that fsck needs.
func (s *Service) countMissing(ctx context.Context, m *honeyant.Map, store honeyant.StoreID) (uint64, error) {
	a, err := s.newAudit(ctx, m, store)
	if err != nil {
		return 0, err
	}
	err = a.compare(ctx, func(objects.Name, *meta.ChunkInfo) error { return nil })
	if err == nil {
		err = a.comparePacks(ctx, packsAtOnce, func(*packWindow) error { return nil })
	}
	if err == nil && a.bad.count.Load() > 0 {
		err = errUnchecked
	}
	return a.missing, err
}

// Unconfirmed reports whether deletions wait for ConfirmIncarnation.
func (s *Service) Unconfirmed(ctx context.Context, m *honeyant.Map) (bool, error) {
	confirmed, err := s.confirmed(ctx)
	return max(confirmed, 1) < m.Incarnation, err
}

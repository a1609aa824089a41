package meta

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// Return ends a session's exclusive leases on files. It ignores leases that the session does not
// hold, or that it took after stamp.
func (l *Leader) Return(ctx context.Context, s honeyant.SessionID, stamp uint64, files []lease.OpenFile) error {
	_, err := l.Downgrade(ctx, s, Returned{Stamp: stamp, Files: files})
	return err
}

// Returned lists exclusive leases that a session gives back.
type Returned struct {
	Epoch uint64 // in which the session's leases are valid now; 0: none
	Stamp uint64
	Files []lease.OpenFile
	// Keep has the attributes of those that it wants to cache from now on. All are in the volume of
	// the first file.
	Keep []honeyant.Attr
}

// Downgrade is Return, but grants shared leases on the inodes in r.Keep that have those attributes.
func (l *Leader) Downgrade(ctx context.Context, s honeyant.SessionID, r Returned) (grant lease.Grant, err error) {
	t, err := l.leadership()
	if err != nil {
		return grant, err
	}
	if t.sessions.hear(s) == nil {
		_, err := t.fenced(ctx, s)
		return grant, err
	}
	// The session may have flushed to a later leader. Unchecked reads here would miss that.
	if r.Epoch != t.epoch && l.state.Level() >= feature.LeaseReads {
		if err := t.verifier.Verify(ctx); err != nil {
			return grant, err
		}
	}
	if len(r.Keep) == 0 || len(r.Files) == 0 {
		t.leases.Return(s, r.Stamp, r.Files)
	} else {
		err = l.state.consistent(func(db kv.Reader) {
			keep, tx := map[lease.OpenFile]bool{}, newTx(db, Env{})
			for _, a := range r.Keep {
				f, i := lease.OpenFile{Volume: r.Files[0].Volume, Ino: a.Ino}, record.Inode{}
				keep[f] = tx.load(record.InoKey(record.TabInode, f.Volume, f.Ino), i.Fields) && i.Attr == a
			}
			for _, f := range t.logs.hiding(0, r.Files) {
				keep[f] = false
			}
			grant = t.leases.Downgrade(s, r.Stamp, r.Files, keep)
		})
	}
	for _, f := range r.Files {
		t.releasedOrphan(f)
	}
	return grant, err
}

// Reclaim re-establishes a session's exclusive leases after a change of epoch or lease term, and
// returns those that the session has lost. If the epoch has changed again, it returns Stale and the
// session must start over.
func (l *Leader) Reclaim(ctx context.Context, s honeyant.SessionID, c lease.Claim) (lost []lease.OpenFile, err error) {
	t, err := l.leadership()
	if err != nil {
		return nil, err
	}
	if t.sessions.hear(s) == nil {
		_, err := t.fenced(ctx, s)
		return nil, err
	}
	if t.epoch != c.Epoch {
		return nil, honeyant.E("meta.Reclaim", honeyant.Stale, "", fmt.Errorf("epoch is %d, not %d", t.epoch, c.Epoch))
	}
	var fault error
	e := l.state.consistent(func(r kv.Reader) {
		tx := newTx(r, Env{})
		c.Files = claimPassed(tx, s, c.Files)
		lost = t.leases.Reclaim(s, &c, func(f lease.OpenFile) (*honeyant.Attr, bool) {
			var i record.Inode
			ok := tx.load(record.InoKey(record.TabInode, f.Volume, f.Ino), i.Fields)
			return &i.Attr, ok
		})
		fault = tx.err
	})
	if err := errors.Join(e, fault); err != nil {
		return nil, err
	}
	// The result is valid only if this node still leads.
	return lost, t.verifier.Verify(ctx)
}

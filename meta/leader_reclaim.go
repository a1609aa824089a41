package meta

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// Return ends a session's exclusive leases on files. It ignores leases that the session does not
// hold, or that it took after stamp.
func (l *Leader) Return(ctx context.Context, s honeyant.SessionID, stamp uint64, files []OpenFile) error {
	t, err := l.leadership()
	if err != nil {
		return err
	}
	if t.sessions.hear(s) == nil {
		_, err := t.fenced(ctx, s)
		return err
	}
	t.leases.Return(s, stamp, files)
	for _, f := range files {
		t.releasedOrphan(f)
	}
	return nil
}

// Reclaim re-establishes a session's exclusive leases after a change of epoch or lease term, and
// returns those that the session has lost. If the epoch has changed again, it returns Stale and the
// session must start over.
func (l *Leader) Reclaim(ctx context.Context, s honeyant.SessionID, c Claim) (lost []OpenFile, err error) {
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
		lost = t.leases.Reclaim(s, &c, func(f OpenFile) (*honeyant.Attr, bool) {
			var i Inode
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

package vfs

// statfs must show what this machine has just written below a quota, but must not commit it for
// that. Those changes are paid from credit. So they are what the leader still counts as credit,
// less what is left of it here.

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// usage returns a quota and the enclosing ones. Used includes what this volume has added and not
// flushed. What it has freed shows after the flush.
func (q *quotaCredit) usage(ctx context.Context, id honeyant.QuotaID) ([]meta.QuotaState, error) {
	q.mu.Lock()
	paying := len(q.asked) > 0
	q.mu.Unlock()
	if paying { // the credit must be neither raised nor returned between the two counts
		if err := q.turn.Take(ctx); err != nil {
			return nil, err
		}
		defer q.turn.Give()
	}
	r, err := meta.Do(ctx, q.leader, &meta.GetQuotas{Volume: q.o.Volume, Quota: id})
	if err != nil {
		return nil, err
	}
	if paying {
		q.addUnflushed(r.Quotas)
	}
	return r.Quotas, nil
}

// addUnflushed adds the spent credit that the leader has not seen. q.turn is held.
func (q *quotaCredit) addUnflushed(quotas []meta.QuotaState) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range quotas {
		s := &quotas[i]
		for n, id := range s.Credits[:min(len(s.Credits), len(s.Left))] {
			if q.asked[id] { // otherwise an earlier process has left it
				s.Used = s.Used.Plus(s.Left[n].Minus(q.left[id]).Positive())
			}
		}
	}
}

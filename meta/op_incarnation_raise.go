package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// RaiseIncarnation starts a new incarnation of the cluster after a forced promotion or a restore,
// which may have lost acknowledged changes. All ID counters skip ahead, so that no ID from the lost
// changes is used again, and all sessions end (rules 4, 6). If From is not the current incarnation,
// the raise has already happened and nothing changes.
type RaiseIncarnation struct {
	From uint32
}

// incarnationGap is how far counters skip. It exceeds the IDs that lost changes can have used.
const incarnationGap = 1 << 24

// memberGap is how far the counters of node and store IDs skip.
const memberGap = 100

// Code implements Op.
func (*RaiseIncarnation) Code() Code { return CodeRaiseIncarnation }

func (*RaiseIncarnation) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *RaiseIncarnation) Fields(c *wire.Codec) { wire.Uint(c, &o.From) }

func (o *RaiseIncarnation) eval(tx *Tx) (Reply, error) {
	present := tx.count(record.CounterIncarnation)
	if present == 0 {
		return nil, honeyant.E("meta.RaiseIncarnation", honeyant.Invalid, "", errors.New("the cluster was never founded"))
	}
	if present != uint64(o.From) {
		return &Done{}, nil
	}
	tx.setCount(record.CounterIncarnation, present+1)
	tx.skipNumbers(incarnationGap)
	for _, counter := range []string{record.CounterNode, record.CounterStore} {
		tx.setCount(counter, tx.count(counter)+memberGap)
	}
	if tx.Level >= feature.Quotas {
		tx.setCount(record.CounterQuota, tx.count(record.CounterQuota)+1<<16)
		tx.setCount(record.CounterView, tx.count(record.CounterView)+1000*tx.count(record.CounterInode))
	}
	for _, counter := range []string{record.CounterEpoch, record.CounterOwners} {
		if n := tx.count(counter); n > 0 {
			tx.setCount(counter, n+1<<16)
		}
	}
	tx.next(record.CounterMap)
	var all []honeyant.SessionID
	eachSession(tx, func(id honeyant.SessionID, _ *sessionRecord) { all = append(all, id) })
	for _, id := range all {
		tx.endSession(id)
	}
	return &Done{}, nil
}

// endSession marks a session dead, so that its calls are refused. CloseSession later removes its
// locks and slots, in steps.
func (t *Tx) endSession(id honeyant.SessionID) {
	var s sessionRecord
	if t.load(record.SessionKey(id), s.fields) && (!s.Dead || s.Expired) {
		s.Dead, s.Expired = true, false
		t.store(record.SessionKey(id), s.fields)
	}
}

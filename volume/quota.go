package volume

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/turn"
	"github.com/honeyant/honeyant/internal/util/wait"
	"github.com/honeyant/honeyant/meta"
)

// quotaCredit is what this volume has reserved in directory quotas. It pays for every change that
// the volume acknowledges locally, so the leader never has to refuse one.
type quotaCredit struct {
	o      *Options
	bg     *background
	leader meta.Doer
	flush  func(context.Context) error // commits the written bytes that were paid for

	turn   turn.Turn      // one reservation or settlement at a time
	writes sync.WaitGroup // writes that are paid for but not yet buffered

	mu        sync.Mutex // guards what follows; taken under the local state's lock
	left      map[honeyant.QuotaID]meta.Amount
	asked     map[honeyant.QuotaID]bool      // quotas in which the leader may list a credit
	waited    map[honeyant.QuotaID]time.Time // when a call last gave up after quotaWait
	scheduled bool                           // settleLater is running
}

const (
	// quotaHold is how long credit is kept before the unused rest is returned for other machines.
	quotaHold = 2 * time.Second
	// quotaWait limits the wait for other machines to return credit, and for the reaper to free
	// deleted files.
	quotaWait = 2 * quotaHold
	// quotaHurry is how long calls fail without waiting, after one has waited in vain.
	quotaHurry = 30 * time.Second
)

// quotaExtra is reserved in advance.
var quotaExtra = meta.Amount{Bytes: 256 << 20, Files: 4096}

func newQuotaCredit(o *Options, bg *background, leader meta.Doer) *quotaCredit {
	return &quotaCredit{
		o: o, bg: bg, leader: leader, turn: turn.New(1), left: map[honeyant.QuotaID]meta.Amount{},
		asked: map[honeyant.QuotaID]bool{}, waited: map[honeyant.QuotaID]time.Time{},
	}
}

// Spend implements meta.Spender.
func (q *quotaCredit) Spend(id honeyant.QuotaID, need meta.Amount) bool { return q.take(id, need, 0) }

func (q *quotaCredit) take(id honeyant.QuotaID, need meta.Amount, writes int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	left, ok := q.left[id]
	if !ok || !left.Covers(need) {
		return false
	}
	q.left[id] = left.Minus(need)
	q.writes.Add(writes)
	return true
}

// reserveQuota reserves enough credit to cover need.
func (q *quotaCredit) reserveQuota(ctx context.Context, id honeyant.QuotaID, need meta.Amount) error {
	try := func() error { return q.requestCredit(ctx, id, need) }
	if err := try(); honeyant.KindOf(err) != honeyant.Quota {
		return err
	}
	return q.insist(ctx, id, &need, try)
}

func (q *quotaCredit) requestCredit(ctx context.Context, id honeyant.QuotaID, need meta.Amount) error {
	if err := q.turn.Take(ctx); err != nil {
		return err
	}
	defer q.turn.Give()
	q.mu.Lock()
	left, held := q.left[id]
	start := !q.scheduled
	q.asked[id], q.scheduled = true, true
	q.mu.Unlock()
	if start {
		q.bg.start(q.settleLater)
	}
	if held && left.Covers(need) {
		return nil
	}
	op := &meta.ReserveQuota{Volume: q.o.Volume, Quota: id, Need: need.Minus(left), Extra: quotaExtra}
	// Reserve no extra bytes if only files are short, and vice versa.
	if held && op.Need.Bytes <= 0 {
		op.Extra.Bytes = 0
	}
	if held && op.Need.Files <= 0 {
		op.Extra.Files = 0
	}
	granted, err := meta.Do(ctx, q.leader, op)
	if err != nil {
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.left[id] = q.left[id].Plus(*granted)
	return nil
}

// insist retries a call that a quota refused, until the refusal is due to real usage rather than to
// reserved credit or unflushed deletions. It gives up after quotaWait. need is nil if unknown.
func (q *quotaCredit) insist(ctx context.Context, id honeyant.QuotaID, need *meta.Amount, try func() error) error {
	q.mu.Lock()
	hurry := time.Since(q.waited[id]) < quotaHurry
	q.mu.Unlock()
	for began := time.Now(); ; {
		r, err := meta.Do(ctx, q.leader, &meta.GetQuotas{Volume: q.o.Volume, Quota: id})
		if err != nil {
			return err
		}
		var own []honeyant.QuotaID
		short, unsettled := false, false
		for _, s := range r.Quotas {
			if need == nil || !s.Free.Covers(*need) {
				own, short, unsettled = append(own, s.Credits...), true, unsettled || s.Unsettled
			}
		}
		if len(own) > 0 {
			if err := q.settleQuotas(ctx, own...); err != nil {
				return err
			}
		}
		err = try()
		switch {
		case honeyant.KindOf(err) != honeyant.Quota, errors.As(err, new(*meta.NeedCredit)):
			return err
		case hurry, short && !unsettled && len(own) == 0:
			return err
		case time.Since(began) > quotaWait:
			q.mu.Lock()
			defer q.mu.Unlock()
			q.waited[id] = time.Now()
			return err
		}
		if err := wait.For(ctx, creditPoll); err != nil {
			return err
		}
	}
}

// settleLater calls settleQuotas every quotaHold while the volume has credit.
func (q *quotaCredit) settleLater() {
	for again := true; again && wait.For(q.bg.ctx, quotaHold) == nil; {
		ctx, cancel := q.o.within(q.bg.ctx)
		if err := q.settleQuotas(ctx); err != nil && q.bg.ctx.Err() == nil {
			q.o.Log.Warn("cannot return unused quota", "error", err)
		}
		cancel()
		q.mu.Lock()
		again = len(q.asked) > 0
		q.scheduled = again
		q.mu.Unlock()
	}
}

// settleQuotas flushes everything that was paid from credit, and returns the unused credit to the
// leader. also lists quotas in which an earlier process of the session may have left credit.
func (q *quotaCredit) settleQuotas(ctx context.Context, also ...honeyant.QuotaID) error {
	if err := q.turn.Take(ctx); err != nil {
		return err
	}
	defer q.turn.Give()
	q.mu.Lock()
	clear(q.left)
	ids := slices.AppendSeq(also, maps.Keys(q.asked))
	q.mu.Unlock()
	if len(ids) == 0 {
		return nil
	}
	q.writes.Wait() // each write ends within Options.Deadline
	if err := q.flush(ctx); err != nil {
		return err
	}
	// Sending a change flushes the journal first.
	for some := range slices.Chunk(ids, meta.MaxRelease) {
		if _, err := q.leader.Do(ctx, &meta.ReleaseQuota{Volume: q.o.Volume, Quotas: some}); err != nil {
			return err
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	clear(q.asked)
	return nil
}

package vfs

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// quotaCredit is what this volume has reserved in directory quotas. It pays for every change that
// the volume acknowledges locally, so the leader never has to refuse one.
type quotaCredit struct {
	o      *Options
	bg     *background
	leader meta.Doer
	link   *session.Link
	// flush commits the written bytes that were paid for, and returns how many are left.
	flush func(context.Context) (map[honeyant.QuotaID]int64, error)

	turn    syncx.Turn                   // one reservation or settlement at a time
	renewed map[honeyant.QuotaID]renewal // guarded by turn

	mu        sync.Mutex // guards what follows; taken under the local state's lock
	left      map[honeyant.QuotaID]record.Amount
	asked     map[honeyant.QuotaID]bool      // quotas in which the leader may list a credit
	waited    map[honeyant.QuotaID]time.Time // when a call last gave up after quotaWait
	writes    map[*payment]struct{}
	scheduled bool // settleLater is running
}

// renewal is the last reservation in a quota. The leader's credit ends with its session, or by age.
type renewal struct {
	session *session.Session
	at      time.Time
}

// payment is a write that is paid for, and may not be buffered yet.
type payment struct {
	quota honeyant.QuotaID
	bytes int64
	at    time.Time
	done  chan struct{}
}

const (
	// quotaHold is how long credit is kept before the unused rest is returned for other machines.
	quotaHold = 2 * time.Second
	// quotaWait limits the wait for other machines to return credit, and for the reaper to free
	// deleted files.
	quotaWait = 2 * quotaHold
	// quotaHurry is how long calls fail without waiting, after one has waited in vain.
	quotaHurry = 30 * time.Second
	// quotaLife is how long a credit is trusted without a renewal: half its life at the leader.
	quotaLife = 5 * time.Minute
)

// quotaExtra is reserved in advance.
var quotaExtra = record.Amount{Bytes: 256 << 20, Files: 4096}

func newQuotaCredit(o *Options, bg *background, leader meta.Doer, link *session.Link) *quotaCredit {
	return &quotaCredit{
		o: o, bg: bg, leader: leader, link: link, turn: syncx.New(1),
		renewed: map[honeyant.QuotaID]renewal{}, left: map[honeyant.QuotaID]record.Amount{},
		asked: map[honeyant.QuotaID]bool{}, waited: map[honeyant.QuotaID]time.Time{}, writes: map[*payment]struct{}{},
	}
}

// Spend implements meta.Spender.
func (q *quotaCredit) Spend(id honeyant.QuotaID, need record.Amount) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.take(id, need)
}

// take spends credit, if there is enough. q.mu is held.
func (q *quotaCredit) take(id honeyant.QuotaID, need record.Amount) bool {
	left, ok := q.left[id]
	if !ok || !left.Covers(need) {
		return false
	}
	q.left[id] = left.Minus(need)
	return true
}

// pay spends credit on a write, and reserves more if need be. Call done once its bytes are
// buffered.
func (q *quotaCredit) pay(ctx context.Context, id honeyant.QuotaID, bytes int64) (done func(), err error) {
	for need := (record.Amount{Bytes: bytes}); ; {
		p := &payment{quota: id, bytes: bytes, at: time.Now(), done: make(chan struct{})}
		q.mu.Lock()
		paid := q.take(id, need)
		if paid {
			q.writes[p] = struct{}{}
		}
		q.mu.Unlock()
		if paid {
			return func() { q.endWrite(p) }, nil
		}
		if err := q.reserveQuota(ctx, id, need); err != nil {
			return nil, err
		}
	}
}

func (q *quotaCredit) endWrite(p *payment) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.writes, p)
	close(p.done)
}

// reserveQuota reserves enough credit to cover need.
func (q *quotaCredit) reserveQuota(ctx context.Context, id honeyant.QuotaID, need record.Amount) error {
	try := func() error { return q.requestCredit(ctx, id, need) }
	if err := try(); honeyant.KindOf(err) != honeyant.Quota {
		return err
	}
	return q.insist(ctx, id, &need, try)
}

func (q *quotaCredit) requestCredit(ctx context.Context, id honeyant.QuotaID, need record.Amount) error {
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
	granted, lasted, err := q.reserve(ctx, op)
	if err != nil {
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if !lasted {
		delete(q.left, id)
	}
	q.left[id] = q.left[id].Plus(granted)
	return nil
}

// reserve sends op, which also renews the credit. lasted means that the leader still had what it
// granted before. q.turn is held.
func (q *quotaCredit) reserve(ctx context.Context, op *meta.ReserveQuota) (granted record.Amount, lasted bool, err error) {
	last, now := q.renewed[op.Quota], renewal{q.link.Current(), time.Now()}
	r, err := meta.Do(ctx, q.leader, op)
	if err != nil {
		return granted, false, err
	}
	q.renewed[op.Quota] = now
	return *r, q.link.IsCurrent(last.session) && time.Since(last.at) < quotaLife, nil
}

// insist retries a call that a quota refused, until the refusal is due to real usage rather than to
// reserved credit or unflushed deletions. It gives up after quotaWait. need is nil if unknown.
func (q *quotaCredit) insist(ctx context.Context, id honeyant.QuotaID, need *record.Amount, try func() error) error {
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

// settleQuotas flushes what was paid from credit, and returns the unused credit to the leader. also
// lists quotas in which an earlier process of the session may have left credit.
func (q *quotaCredit) settleQuotas(ctx context.Context, also ...honeyant.QuotaID) error {
	if err := q.turn.Take(ctx); err != nil {
		return err
	}
	defer q.turn.Give()
	q.mu.Lock()
	writes := slices.Collect(maps.Keys(q.writes))
	clear(q.left)
	ids := slices.AppendSeq(also, maps.Keys(q.asked))
	q.mu.Unlock()
	if len(ids) == 0 {
		return nil
	}
	owed, err := q.flushPaid(ctx, writes)
	if err != nil {
		return err
	}
	if err := q.release(ctx, ids, owed); err != nil {
		return err
	}
	ids = slices.DeleteFunc(ids, func(id honeyant.QuotaID) bool { return owed[id] == 0 })
	maps.DeleteFunc(q.renewed, func(id honeyant.QuotaID, _ renewal) bool { return owed[id] == 0 })
	q.mu.Lock()
	clear(q.asked)
	for _, id := range ids {
		q.asked[id] = true
	}
	q.mu.Unlock()
	return nil
}

// flushPaid commits the bytes of the writes, and all earlier ones. It returns how many took too
// long.
func (q *quotaCredit) flushPaid(ctx context.Context, writes []*payment) (owed map[honeyant.QuotaID]int64, err error) {
	owed = map[honeyant.QuotaID]int64{}
	for _, p := range writes {
		select {
		case <-p.done:
		case <-time.After(time.Until(p.at.Add(hangAfter))):
			owed[p.quota] += p.bytes
		}
	}
	buffered, err := q.flush(ctx)
	for id, bytes := range buffered {
		owed[id] += bytes
	}
	return owed, err
}

// release returns the credits, except for the bytes that are owed.
func (q *quotaCredit) release(ctx context.Context, ids []honeyant.QuotaID, owed map[honeyant.QuotaID]int64) error {
	for some := range slices.Chunk(ids, meta.MaxRelease) {
		op := &meta.ReleaseQuota{Volume: q.o.Volume}
		for _, id := range some {
			if owed[id] == 0 {
				op.Quotas = append(op.Quotas, id)
			} else {
				op.Keep = append(op.Keep, meta.KeptCredit{Quota: id, Bytes: owed[id]})
			}
		}
		// Sending a change flushes the journal first.
		if _, err := q.leader.Do(ctx, op); err != nil {
			return err
		}
	}
	return nil
}

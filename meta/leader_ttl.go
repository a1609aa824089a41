package meta

import (
	"strconv"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/record"
)

// settingLeaseLimit holds the longest lease TTL that may be in use, in decimal milliseconds. It is
// absent if that is the default.
const settingLeaseLimit = "lease_limit"

const (
	// ttlPerRenewal is the TTL in units of a session's quickest renewal. A lease must last until
	// the next reply. That takes two renewals, and the rest is for their delays.
	ttlPerRenewal = 4
	// ttlKept is how long a TTL stays allowed after it was last needed. It outlasts any lease.
	ttlKept = 30 * time.Second
)

// leaseTTLs gives sessions on slow links longer leases. A new leader must wait for the longest that
// its predecessor granted, so a TTL is committed before it is first used. Safe for concurrent use.
type leaseTTLs struct {
	usual time.Duration
	// most keeps a lease, with the leader's margin, shorter than the silence after which its
	// session can be closed.
	most time.Duration
	wake chan struct{} // a session needs more than the limit; capacity 1

	mu     sync.Mutex                  // guards below
	limit  time.Duration               // never above the committed one
	needed map[time.Duration]time.Time // when each TTL above the usual one was last needed
}

func loadLeaseTTLs(tx *Tx, o *LeaderOptions) *leaseTTLs {
	l := &leaseTTLs{usual: o.LeaseTTL, most: max(o.LeaseTTL, o.SessionTTL*5/8), limit: o.LeaseTTL,
		wake: make(chan struct{}, 1), needed: map[time.Duration]time.Time{}}
	if value, ok := tx.get(record.NameKey(record.TabSetting, settingLeaseLimit)); ok {
		l.limit = l.most
		if ms, err := strconv.ParseUint(string(value), 10, 16); err == nil {
			l.limit = max(l.usual, time.Duration(ms)*time.Millisecond)
		}
		l.needed[l.limit] = time.Now() // the earlier leader's leases are still in use
	}
	return l
}

// grant returns the TTL for a session whose renewals take at least the given time.
func (l *leaseTTLs) grant(takes time.Duration) time.Duration {
	need := min(takes, l.most) * ttlPerRenewal
	if need <= l.usual {
		return l.usual
	}
	step := l.usual / 2 // few values, so that the limit is seldom committed
	need = min((need + step - 1).Truncate(step), l.most)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.needed[need] = time.Now()
	if need > l.limit {
		wait.Wake(l.wake)
	}
	return min(need, l.limit)
}

// longest returns the longest TTL that may be in use.
func (l *leaseTTLs) longest() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limit
}

// wanted returns the limit to commit. A lower one applies at once.
func (l *leaseTTLs) wanted() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	want := l.usual
	for ttl, at := range l.needed {
		if time.Since(at) < ttlKept {
			want = max(want, ttl)
		}
	}
	l.limit = min(l.limit, want)
	return want
}

func (l *leaseTTLs) committed(limit time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limit = limit
}

// keepLeaseLimit commits the limit that the sessions need, until the leadership ends.
func (t *leadership) keepLeaseLimit() {
	stored := t.ttls.longest()
	for {
		var due <-chan time.Time
		if stored != t.ttls.usual {
			due = time.After(ttlKept / 3)
		}
		select {
		case <-t.ctx.Done():
			return
		case <-t.ttls.wake:
		case <-due:
		}
		want := t.ttls.wanted()
		if want == stored {
			continue
		}
		if !t.commitLeaseLimit(want) {
			stored = 0 // unknown: try again
			_ = wait.For(t.ctx, time.Second)
			continue
		}
		stored = want
		t.ttls.committed(want)
		t.l.o.Log.Info("the longest lease follows the slowest link", "ttl", want)
	}
}

// commitLeaseLimit reports whether the limit is committed. Below level 3 it cannot be: an older
// program could lead next, and would not wait for longer leases.
func (t *leadership) commitLeaseLimit(limit time.Duration) bool {
	if level, err := newTx(t.l.state.View(), Env{}).level(); err != nil || level < feature.LongLeases {
		return false
	}
	put := &PutSetting{Name: settingLeaseLimit}
	if limit != t.ttls.usual {
		put.Value = strconv.AppendInt(nil, limit.Milliseconds(), 10)
	}
	_, err := t.do(t.ctx, &Call{Op: put})
	return err == nil
}

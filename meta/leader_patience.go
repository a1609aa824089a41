package meta

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/timeouts"
)

// settingAbsent lists the sessions for which the next leader has no patience, like settingRevoked.
// Otherwise a stopped daemon or a sleeping laptop would hold up each change of leader.
const settingAbsent = "absent_sessions"

// farewellDeadline bounds how long a session that gives up its leases waits to be listed as absent.
const farewellDeadline = 250 * time.Millisecond

// leaderPatience applies the colony's patience in one leadership. Safe for concurrent use.
type leaderPatience struct {
	t    *leadership
	wait atomic.Int64  // the applied setting, in ns
	wake chan struct{} // capacity 1

	listing syncx.Turn // guards absent
	absent  []byte     // the committed settingAbsent
}

func loadPatience(tx *Tx, t *leadership) *leaderPatience {
	p := &leaderPatience{t: t, wake: make(chan struct{}, 1), listing: syncx.New(1)}
	raw, _ := tx.get(record.NameKey(record.TabSetting, timeouts.SettingName))
	p.apply(timeouts.Parse(raw))
	absent, _ := tx.get(record.NameKey(record.TabSetting, settingAbsent))
	p.absent = bytes.Clone(absent)
	for _, id := range parseSessions(absent) {
		if s := t.sessions.get(id); s != nil {
			s.absent.Store(true)
		}
	}
	return p
}

func (p *leaderPatience) apply(s timeouts.Setting) { p.wait.Store(int64(s.Wait)) }

// Wait implements lease.Patience.
func (p *leaderPatience) Wait() time.Duration { return time.Duration(p.wait.Load()) }

// Expects implements lease.Patience.
func (p *leaderPatience) Expects(id honeyant.SessionID) bool {
	s := p.t.sessions.get(id)
	return s != nil && !s.absent.Load()
}

// sessionTTL returns the silence after which a session loses its locks and trees on demand.
func (p *leaderPatience) sessionTTL() time.Duration { return max(p.t.l.o.SessionTTL, p.Wait()) }

// keep maintains settingAbsent at each wake-up, until the leadership ends. What cannot be
// committed is tried at the next one.
func (p *leaderPatience) keep() {
	for {
		select {
		case <-p.t.ctx.Done():
			return
		case <-p.wake:
		}
		p.listAbsent(p.t.ctx)
	}
}

// renewed notes whether a session wants leases. One that gives them up is listed at once: its
// daemon may be this leader's, and about to stop.
func (p *leaderPatience) renewed(ctx context.Context, s *session, wantsLeases bool) {
	wasAbsent := s.absent.Swap(!wantsLeases)
	if wasAbsent || wantsLeases {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, farewellDeadline)
	defer cancel()
	p.listAbsent(ctx)
}

// listAbsent commits settingAbsent if it has changed. Without patience it is empty.
func (p *leaderPatience) listAbsent(ctx context.Context) {
	if p.listing.Take(ctx) != nil {
		return
	}
	defer p.listing.Give()
	var absent []honeyant.SessionID
	if wait := p.Wait(); wait > 0 {
		for _, s := range p.t.sessions.list() {
			if s.absent.Load() || p.t.sessions.silence(s) > wait {
				absent = append(absent, s.id)
			}
		}
	}
	slices.Sort(absent)
	value := formatSessions(absent)
	if bytes.Equal(value, p.absent) {
		return
	}
	p.absent = value
	if _, err := p.t.do(ctx, &Call{Op: &PutSetting{Name: settingAbsent, Value: value}}); err != nil {
		p.absent = []byte("unknown") // it may still be committed
	}
}

// missedLately is how long after its end Missed tells of a silence.
const missedLately = 10 * time.Second

// Missed returns for how long this leader has just not heard a node's session, which may have ended
// meanwhile. It is 0 if the session was heard all along, or this node does not lead.
func (l *Leader) Missed(node honeyant.NodeID, id honeyant.SessionID) time.Duration {
	t, err := l.leadership()
	if err != nil {
		return 0
	}
	s := t.sessions.get(id)
	if s == nil {
		return t.sessions.sinceLeft(node)
	}
	g := s.gap.Load()
	if g == nil || g == s.restart.Load() || time.Since(t.sessions.born)-g.to > missedLately {
		return 0
	}
	return g.to - g.from
}

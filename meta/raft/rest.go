package raft

import (
	"cmp"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
)

// While the log does not grow, members rest: the requests of the progress protocol, which lease
// renewals cause anyway, replace raft's heartbeats. Both sides end the rest when a request or a
// report is late. Resting affects only when elections start. Commits and Verify always need real
// answers from a quorum.
const (
	// restAfter is how long the log must be unchanged before members rest.
	restAfter = 3 * time.Second
	// restAsk is the longest pause between requests. A lease renewal usually causes one slightly
	// earlier.
	restAsk = worker.Pulse + 50*time.Millisecond
	// restTrust is how long a report stands in for the replies to heartbeats.
	restTrust = restAsk + 100*time.Millisecond
	// restSilence is the time without a request that ends a follower's rest. A live leader has
	// resumed its heartbeats by then; otherwise the follower stands for election at once.
	restSilence = restTrust + 400*time.Millisecond
	// restStagger separates the voters' candidacies, which would otherwise split the vote. Their
	// last requests may be round times apart, which a round stagger would cancel exactly.
	restStagger = 207 * time.Millisecond
	// restTimeout is raft's own timeout on a resting node: in effect, none.
	restTimeout = 365 * 24 * time.Hour
)

// pacer sets raft's timeouts according to this node's role. Nothing else may reload raft's
// configuration: a reload replaces all of it, and could bring back an old timeout.
type pacer struct {
	n *Node

	mu      sync.Mutex // guards all below
	leading bool
	resting bool
	held    bool   // this node must not stand for election
	keep    uint64 // entries to keep before a snapshot; 0 keeps the initial setting
	stirred time.Time
	silence time.Duration // restSilence plus this node's stagger
	alarm   *time.Timer   // ends the rest
}

// lead is called when this node starts or stops leading.
func (p *pacer) lead(is bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leading, p.resting = is, false
	p.apply()
}

// rest begins or extends a rest, and reports whether it did. Only this node's leader may request
// that.
func (p *pacer) rest(asker honeyant.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if leader, _ := p.n.Leader(); leader != asker || p.leading {
		return false
	}
	if p.resting {
		p.alarm.Reset(p.silence)
		return true
	}
	p.resting, p.silence = true, restSilence
	for _, s := range p.n.raft.GetConfiguration().Configuration().Servers {
		if id := nodeOf(s.ID); s.Suffrage == hraft.Voter && id != asker && id < p.n.o.Self {
			p.silence += restStagger
		}
	}
	p.alarm = time.AfterFunc(p.silence, p.wake)
	p.apply()
	return true
}

// wake returns to raft's own timers.
func (p *pacer) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.resting {
		p.resting = false
		p.apply()
	}
}

// stir ends a leader's rest. Call it before the log grows. Heartbeats must then run on raft's own
// timers, because beat needs raft's main loop, which may wait for the disk.
func (p *pacer) stir() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stirred = time.Now()
	if p.leading && p.resting {
		p.resting = false
		p.apply()
	}
}

// beat triggers all of a resting leader's heartbeats at once, instead of on a random timer for each
// member. raft still needs their replies within its leader lease, which cannot be changed.
func (p *pacer) beat() {
	p.mu.Lock()
	rest := p.leading && time.Since(p.stirred) >= restAfter
	if rest && !p.resting {
		p.resting = true
		p.apply()
	}
	p.mu.Unlock()
	if rest {
		p.n.raft.VerifyLeader()
	}
}

// hold permanently stops this node from standing for election.
func (p *pacer) hold() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = true
	p.apply()
}

// trail sets how many entries are kept before the next snapshot.
func (p *pacer) trail(entries uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keep = entries
	p.apply()
}

// apply reloads the timeouts. When they shrink, raft checks its last contact at once.
func (p *pacer) apply() {
	t := p.n.o.Timings
	c := p.n.raft.ReloadableConfig()
	switch {
	case p.resting, p.held:
		c.HeartbeatTimeout = restTimeout
	case p.leading:
		// raft derives its interval from this: three heartbeats per timeout instead of seven.
		c.HeartbeatTimeout = 2 * t.Heartbeat
	default:
		c.HeartbeatTimeout = t.Heartbeat
	}
	c.TrailingLogs = cmp.Or(p.keep, c.TrailingLogs)
	c.ElectionTimeout = max(t.Election, c.HeartbeatTimeout)
	if err := p.n.raft.ReloadConfig(c); err != nil {
		p.n.o.Log.Error("cannot change raft's timeouts", "error", err)
	}
}

// tick does the leader's periodic work for resting, and returns the time until the next call.
func (p *progress) tick() time.Duration {
	if !p.offerRest() {
		p.n.pacer.stir()
		return p.n.o.Timings.Progress
	}
	p.n.pacer.beat()
	const every = worker.Pulse / 2
	now := time.Now()
	return now.Truncate(every).Add(every).Sub(now)
}

// offerRest sends a request to the members that could rest but do not, and reports whether all
// rest.
func (p *progress) offerRest() (all bool) {
	allowed := p.n.o.MayRest != nil && p.n.o.MayRest() && p.n.o.Timings.LeaderLease > worker.Pulse
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := p.n.raft.LastIndex(); last != p.last {
		p.last, p.grown = last, time.Now()
	}
	p.quiet = allowed && time.Since(p.grown) >= restAfter
	all = p.quiet
	for _, q := range p.peers {
		all = all && q.rests()
		if !q.got.resting && q.mayRest() {
			q.poke()
		}
	}
	return all
}

// mayRest reports whether the log is quiet and the member has applied all of it. p.mu is held.
func (q *peer) mayRest() bool {
	p := q.p
	return p.quiet && q.got.term == q.term && q.got.applied == p.last && p.n.raft.LastIndex() == p.last
}

// rests reports whether the member needs no heartbeats. p.mu is held.
func (q *peer) rests() bool { return q.got.resting && q.mayRest() && time.Since(q.at) < restTrust }

// redundant reports whether a message would tell a resting member nothing new.
func (p *progress) redundant(to hraft.ServerID, m *hraft.AppendEntriesRequest) bool {
	if len(m.Entries) > 0 {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.peers[nodeOf(to)]
	return q != nil && q.term == m.Term && q.rests()
}

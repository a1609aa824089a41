package raft

import (
	"context"
	"encoding/binary"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
)

// The progress protocol runs beside raft's own, over connections of rpc.ProtoMirror. The leader
// connects to every other member and sends requests. The member reports its term, and how much of
// the log it has on stable storage. From these reports the leader learns who is healthy and caught
// up, whether it still leads (Verify), and what the mirror has.

const (
	requestBytes = 1 + 8
	reportBytes  = 5 * 8
	dialRetry    = 200 * time.Millisecond
)

// Flags of a request.
const (
	requestEager = 1 << iota // report each advance of the log at once
	requestRest              // expect requests instead of heartbeats
)

// reportResting is set in the applied index of a report that accepts requestRest.
const reportResting = 1 << 63

// report is a member's reply. doc/format/raft.md specifies its encoding.
type report struct {
	term     uint64 // the member's current term
	asked    uint64 // it answers all requests up to this number
	lastTerm uint64 // of the newest entry on stable storage, in the log or the snapshot
	last     uint64
	applied  uint64
	resting  bool
}

func (r *report) encode() []byte {
	b := make([]byte, 0, reportBytes)
	applied := r.applied
	if r.resting {
		applied |= reportResting
	}
	for _, v := range [...]uint64{r.term, r.asked, r.lastTerm, r.last, applied} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return b
}

func decodeReport(b []byte) report {
	at := func(i int) uint64 { return binary.BigEndian.Uint64(b[8*i:]) }
	return report{term: at(0), asked: at(1), lastTerm: at(2), last: at(3), applied: at(4) &^ reportResting, resting: at(4)&reportResting != 0}
}

// progress implements both ends of the protocol. It serves reports, and while this node leads it
// collects those of the others.
type progress struct {
	n      *Node
	listen rpc.Listener
	work   sync.WaitGroup
	mirror mirror

	eager  atomic.Int32  // served connections that want a report for every advance
	kick   chan struct{} // holds one token when the members may have changed
	asking atomic.Uint64 // number of the newest request

	mu     sync.Mutex             // guards all below
	served map[*reporter]struct{} // connections to leaders
	peers  map[honeyant.NodeID]*peer
	term   uint64        // in which this node leads, 0 if it does not
	news   chan struct{} // closed and replaced when a peer has reported
	last   uint64        // newest log index that offerRest saw
	grown  time.Time     // when it first saw it
	quiet  bool          // members may rest while last is the newest index
}

func newProgress(n *Node) *progress {
	p := &progress{
		n: n, listen: n.o.Network.Listen(rpc.ProtoMirror), kick: make(chan struct{}, 1),
		served: map[*reporter]struct{}{}, peers: map[honeyant.NodeID]*peer{}, news: make(chan struct{}),
	}
	p.mirror.init(n)
	return p
}

func (p *progress) start() {
	p.work.Go(p.accept)
	p.work.Go(p.watchMembers)
}

// stop closes all connections and waits for their goroutines. The node's context is already
// canceled.
func (p *progress) stop() {
	_ = p.listen.Close() // nothing to lose
	p.mu.Lock()
	for r := range p.served {
		_ = r.conn.Close()
	}
	p.mu.Unlock()
	p.work.Wait()
}

// accept serves reports to every connection: rpc admits only members.
func (p *progress) accept() {
	for {
		c, err := p.listen.Accept()
		if err != nil {
			return
		}
		r := &reporter{p: p, conn: c, advanced: make(chan struct{}, 1)}
		p.mu.Lock()
		if p.n.ctx.Err() != nil {
			p.mu.Unlock()
			_ = c.Close()
			return
		}
		p.served[r] = struct{}{}
		p.mu.Unlock()
		p.work.Go(r.serve)
	}
}

// stored tells the eager reporters that entries became durable.
func (p *progress) stored() {
	if p.eager.Load() == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for r := range p.served {
		if r.eager.Load() {
			wait.Wake(r.advanced)
		}
	}
}

// reporter serves one connection from a leader.
type reporter struct {
	p        *progress
	conn     rpc.Conn
	advanced chan struct{}
	due      *time.Timer // fires Timings.Progress after the last report
	eager    atomic.Bool
	asked    atomic.Uint64
	write    sync.Mutex // one report at a time
}

func (r *reporter) serve() {
	if r.p.n.greet(r.conn) != nil {
		_ = r.conn.Close()
		r.p.forget(r)
		return
	}
	ended := make(chan struct{})
	r.due = time.NewTimer(r.p.n.o.Timings.Progress)
	var reports sync.WaitGroup
	reports.Go(func() { r.reportAlways(ended) })
	var b [requestBytes]byte
	for {
		if _, err := io.ReadFull(r.conn, b[:]); err != nil {
			break
		}
		if was := r.eager.Swap(b[0]&requestEager != 0); was != r.eager.Load() {
			if was {
				r.p.eager.Add(-1)
			} else {
				r.p.eager.Add(1)
			}
		}
		r.asked.Store(binary.BigEndian.Uint64(b[1:]))
		if r.report(b[0]&requestRest != 0 && r.p.n.pacer.rest(r.conn.Peer())) != nil {
			break
		}
	}
	close(ended)
	_ = r.conn.Close()
	reports.Wait()
	if r.eager.Load() {
		r.p.eager.Add(-1)
	}
	r.p.forget(r)
}

func (p *progress) forget(r *reporter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.served, r)
}

// reportAlways reports at least every Timings.Progress, and after each advance if the leader asked
// for that.
func (r *reporter) reportAlways(ended <-chan struct{}) {
	defer r.due.Stop()
	for {
		select {
		case <-r.due.C:
		case <-r.advanced:
		case <-ended:
			return
		}
		if r.report(false) != nil {
			_ = r.conn.Close()
			return
		}
	}
}

func (r *reporter) report(resting bool) error {
	r.write.Lock()
	defer r.write.Unlock()
	if resting {
		r.due.Stop() // while resting, report only on request
	} else {
		r.due.Reset(r.p.n.o.Timings.Progress)
	}
	// Read the request's number before the term, so that the term is not older than the request.
	rep := report{asked: r.asked.Load(), resting: resting}
	rep.term, rep.applied = r.p.n.raft.CurrentTerm(), r.p.n.raft.AppliedIndex()
	rep.last, rep.lastTerm = r.p.n.log.durable()
	// A snapshot counts once raft has installed it. Until then this node takes no entries.
	if at, of := r.p.n.snapshots.covered(); at > rep.last && at <= r.p.n.raft.LastIndex() {
		rep.last, rep.lastTerm = at, of
	}
	if err := r.conn.SetWriteDeadline(time.Now().Add(r.p.n.o.Timings.Network)); err != nil {
		return err
	}
	_, err := r.conn.Write(rep.encode())
	return err
}

// leading is called when this node starts or stops leading.
func (p *progress) leading(is bool, term uint64) {
	p.mu.Lock()
	p.term = 0
	if is {
		p.term = term
	}
	p.mu.Unlock()
	p.mirror.leading(is, term)
	p.membersChanged()
}

func (p *progress) membersChanged() { wait.Wake(p.kick) }

// watchMembers keeps a connection to each member while this node leads.
func (p *progress) watchMembers() {
	for p.n.ctx.Err() == nil {
		p.adjust()
		p.mirror.checkSilence()
		var due <-chan time.Time // followers wait for a kick
		if p.n.IsLeader() {
			due = time.After(p.tick())
		}
		select {
		case <-p.kick:
		case <-due:
		case <-p.n.ctx.Done():
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, peer := range p.peers {
		peer.cancel()
	}
}

func (p *progress) adjust() {
	p.mu.Lock()
	defer p.mu.Unlock()
	want := map[honeyant.NodeID]bool{}
	if p.term != 0 {
		for _, s := range p.n.raft.GetConfiguration().Configuration().Servers {
			if id := nodeOf(s.ID); id != p.n.o.Self {
				want[id] = true
			}
		}
	}
	for id, peer := range p.peers {
		if !want[id] || peer.term != p.term {
			peer.cancel()
			delete(p.peers, id)
		}
	}
	for id := range want {
		if p.peers[id] == nil {
			peer := &peer{p: p, id: id, term: p.term, ask: make(chan struct{}, 1)}
			peer.ctx, peer.cancel = context.WithCancel(p.n.ctx)
			p.peers[id] = peer
			p.work.Go(peer.run)
		}
	}
}

// peer is what a leader knows of another member during one term.
type peer struct {
	p      *progress
	id     honeyant.NodeID
	term   uint64
	ctx    context.Context
	cancel context.CancelFunc
	ask    chan struct{} // holds one token when a request is due

	// guarded by p.mu
	got      report
	at       time.Time // when got arrived; zero before the first report
	commit   uint64    // this node's commit index at that time
	caughtUp bool
}

// run keeps a connection to the member, and collects its reports.
func (q *peer) run() {
	for q.ctx.Err() == nil {
		if c, err := q.dial(); err == nil {
			q.collect(c)
		}
		retry := time.NewTimer(dialRetry)
		select {
		case <-retry.C:
		case <-q.ctx.Done():
		}
		retry.Stop()
	}
}

func (q *peer) dial() (rpc.Conn, error) {
	ctx, cancel := context.WithTimeout(q.ctx, q.p.n.o.Timings.Network)
	defer cancel()
	return q.p.n.dialNode(ctx, q.id, rpc.ProtoMirror)
}

func (q *peer) collect(c rpc.Conn) {
	ended := make(chan struct{})
	var asking sync.WaitGroup
	asking.Go(func() { q.request(c, ended) })
	q.poke()
	var b [reportBytes]byte
	for {
		// Reconnect if the member is silent for this long.
		if err := c.SetReadDeadline(time.Now().Add(q.p.n.o.Timings.Network + 2*q.p.n.o.Timings.Progress)); err != nil {
			break
		}
		if _, err := io.ReadFull(c, b[:]); err != nil {
			break
		}
		q.heard(decodeReport(b[:]))
	}
	close(ended)
	asking.Wait()
}

// request sends a request whenever one is due, and closes c at the end.
func (q *peer) request(c rpc.Conn, ended <-chan struct{}) {
	defer c.Close()
	due := time.NewTimer(restAsk)
	defer due.Stop()
	for {
		select {
		case <-due.C:
		case <-q.ask:
		case <-ended:
			return
		case <-q.ctx.Done():
			return
		}
		flags := byte(0)
		if q.p.mirror.node() == q.id {
			flags = requestEager
		}
		q.p.mu.Lock()
		if q.mayRest() {
			flags |= requestRest
			due.Reset(restAsk)
		}
		q.p.mu.Unlock()
		b := binary.BigEndian.AppendUint64([]byte{flags}, q.p.asking.Load())
		if c.SetWriteDeadline(time.Now().Add(q.p.n.o.Timings.Network)) != nil {
			return
		}
		if _, err := c.Write(b); err != nil {
			return
		}
	}
}

func (q *peer) poke() { wait.Wake(q.ask) }

func (q *peer) heard(r report) {
	p := q.p
	if r.lastTerm == q.term && r.last > p.n.raft.LastIndex() && p.n.raft.CurrentTerm() == q.term {
		// Only this node writes entries of its term. So both its disk and its memory were rolled
		// back.
		p.n.past.overtaken(q.id)
		return
	}
	commit := p.n.raft.CommitIndex()
	p.mu.Lock()
	if p.peers[q.id] != q {
		p.mu.Unlock()
		return
	}
	q.caughtUp = r.lastTerm == q.term && !q.at.IsZero() && r.last >= q.commit
	q.got, q.at, q.commit = r, time.Now(), commit
	close(p.news)
	p.news = make(chan struct{})
	p.mu.Unlock()
	p.mirror.heard(q.id, r, commit)
}

// confirmHedge is how long confirm waits for the first members before it asks the others too.
const confirmHedge = 3 * time.Millisecond

// confirm returns nil once a majority of the voters has reported, after the call began, that they
// are in the term that this node leads. Then no later leader can have been elected before the call
// began, because any two majorities share a voter (C8). It first asks only as many voters as a
// majority needs, preferring those heard from recently. It asks the others if these are slow.
func (n *Node) confirm(ctx context.Context) error {
	const op = "consensus.Verify"
	p := n.progress
	term := n.raft.CurrentTerm()
	if !n.IsLeader() {
		return honeyant.E(op, honeyant.NotLeader, "", nil)
	}
	var voters []honeyant.NodeID
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == hraft.Voter {
			voters = append(voters, nodeOf(s.ID))
		}
	}
	question := p.asking.Add(1)
	rest := p.ask(voters, len(voters)/2, term)
	hedge := time.NewTimer(confirmHedge)
	defer hedge.Stop()
	for {
		yes, news, lost := p.answers(voters, question, term)
		if lost || n.raft.CurrentTerm() != term || !n.IsLeader() {
			return honeyant.E(op, honeyant.NotLeader, "", nil)
		}
		if yes > len(voters)/2 {
			return nil
		}
		select {
		case <-news:
		case <-hedge.C:
			for _, q := range rest {
				q.poke()
			}
		case <-ctx.Done():
			return honeyant.E(op, honeyant.Unavailable, "", context.Cause(ctx))
		}
	}
}

// ask sends a request to the first count connected voters, and returns the other ones.
func (p *progress) ask(voters []honeyant.NodeID, count int, term uint64) (rest []*peer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var able []*peer
	for _, id := range voters {
		if q := p.peers[id]; id != p.n.o.Self && q != nil && q.term == term {
			able = append(able, q)
		}
	}
	// A member that reported recently will answer soon. Otherwise keep the order, so that the same
	// connection stays warm.
	slow := time.Now().Add(-2 * p.n.o.Timings.Progress)
	slices.SortStableFunc(able, func(a, b *peer) int {
		switch late := a.at.Before(slow); {
		case late == b.at.Before(slow):
			return 0
		case late:
			return 1
		}
		return -1
	})
	first := able[:min(count, len(able))]
	for _, q := range p.peers {
		// A resting member's request is due soon, and is cheaper together with the others.
		if slices.Contains(first, q) || q.got.resting && time.Since(q.at) > restAsk/2 {
			q.poke()
		}
	}
	return able[len(first):]
}

// answers counts the voters, including this node, that answered question in term. lost is true if
// one is in a later term.
func (p *progress) answers(voters []honeyant.NodeID, question, term uint64) (yes int, news chan struct{}, lost bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range voters {
		q := p.peers[id]
		switch {
		case id == p.n.o.Self:
			yes++
		case q == nil || q.term != term:
		case q.got.term > term:
			lost = true
		case q.got.asked >= question && q.got.term == term:
			yes++
		}
	}
	return yes, p.news, lost
}

package compare

// Every machine with metadata answers for its own replica. It follows a verdict only if that comes
// from its leader and concerns the very digest that it still holds (A2).

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/rpc"
)

const (
	answerWithin = time.Second // then a replica tells its progress
	restFactor   = 4           // a replica rests for so many times the length of its last pass
	wantFirst    = time.Second // between attempts to ask the leader for a comparison; it doubles
	wantLongest  = time.Minute
)

// Host is the node around a Replica.
type Host interface {
	rpc.Caller
	// Position tells how far the replica is.
	Position() meta.Position
	// Leader returns the leader that consensus knows, or 0.
	Leader() honeyant.NodeID
	// Referee returns nil unless this node leads.
	Referee() *Referee
	// RenewSnapshot makes the present state the source of refills.
	RenewSnapshot() error
	// Refill stops the replica, so that its next start moves it aside. It may refuse.
	Refill(led bool) error
}

// Replica is one machine's part in the comparisons. It is safe for concurrent use.
type Replica struct {
	self   honeyant.NodeID
	host   Host
	log    *slog.Logger
	wanted chan struct{} // holds one token while the leader is to be asked for a comparison

	mu        sync.Mutex    // guards the rest
	pass      *pass         // of the last mark; may be nil
	marked    chan struct{} // closed and replaced at each mark
	restUntil time.Time
	copied    bool
	odd       bool
	skipping  bool // since the last mark
}

// NewReplica returns a Replica that wants a comparison, because its machine has just started.
func NewReplica(self honeyant.NodeID, host Host, log *slog.Logger) *Replica {
	r := &Replica{self: self, host: host, log: log, wanted: make(chan struct{}, 1), marked: make(chan struct{})}
	wait.Wake(r.wanted)
	return r
}

// Marked takes over the snapshot at a mark. It does not block.
func (r *Replica) Marked(at meta.Position, s Snapshot) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropLocked()
	r.pass = startPass(at, s, r.rest)
	r.skipping = false
	close(r.marked)
	r.marked = make(chan struct{})
}

func (r *Replica) rest(worked time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.restUntil = time.Now().Add(restFactor * worked)
}

func (r *Replica) resting() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Now().Before(r.restUntil)
}

// Skipped notes a batch that did not follow the last one (A1).
func (r *Replica) Skipped(index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.skipping || r.odd {
		return
	}
	r.skipping = true
	r.log.Warn("skipped a change of the metadata that does not follow the last one; asking for a comparison", "entry", index)
	wait.Wake(r.wanted)
}

// Replacing must precede the installation of another replica's snapshot.
func (r *Replica) Replacing() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropLocked()
	r.copied = true
	r.odd = false
	wait.Wake(r.wanted)
}

// Drop releases the last mark's snapshot soon, so that the database can close.
func (r *Replica) Drop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropLocked()
}

func (r *Replica) dropLocked() {
	if r.pass != nil {
		r.pass.cancel()
		r.pass = nil
	}
}

// Run passes the wishes for a comparison on to the leader, until ctx ends.
func (r *Replica) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wanted:
		}
		pause := wantFirst
		for !r.askLeader(ctx) && wait.For(ctx, pause) == nil {
			pause = wait.Next(pause, wantFirst, wantLongest)
		}
	}
}

// askLeader reports whether the leader has heard the wish, or is too old to understand it.
func (r *Replica) askLeader(ctx context.Context) bool {
	leader := r.host.Leader()
	if leader == 0 {
		return false
	}
	_, err := call(ctx, r.host, leader, request{Want: true})
	return err == nil || errors.Is(err, honeyant.Unsupported)
}

// Serve answers Method.
func (r *Replica) Serve(ctx context.Context, peer honeyant.NodeID, _ rpc.Method, raw []byte) ([]byte, error) {
	var req request
	err := json.Unmarshal(raw, &req)
	if err != nil {
		return nil, honeyant.E("compare.Serve", honeyant.Invalid, peer.String(), err)
	}
	var a answer
	switch {
	case req.Want:
		err = r.host.Referee().want()
	case req.Verdict != nil:
		err = r.follow(peer, req.Verdict)
	default:
		a, err = r.digest(ctx, req)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// present describes the replica as it is now, and returns the pass of its last mark.
func (r *Replica) present() (answer, *pass) {
	at := r.host.Position()
	r.mu.Lock()
	defer r.mu.Unlock()
	return answer{At: at, Copied: r.copied, Odd: r.odd}, r.pass
}

// digest describes the replica at a mark, as far as it gets within answerWithin.
func (r *Replica) digest(ctx context.Context, req request) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	r.awaitMark(ctx, req.Mark)
	a, p := r.present()
	if p == nil || p.at.Index != req.Mark || req.Peek {
		return a, nil
	}
	p.ask(req.Hurry)
	select {
	case <-p.done:
		if p.err != nil {
			return a, honeyant.E("compare.Digest", honeyant.Stale, r.self.String(), p.err)
		}
		a.Digest = p.digest
	case <-ctx.Done():
	}
	a.At, a.Records = p.at, p.records.Load()
	return a, nil
}

// awaitMark returns when the replica has reached a mark or a later one, or when ctx ends.
func (r *Replica) awaitMark(ctx context.Context, index uint64) {
	for {
		r.mu.Lock()
		reached, marked := r.pass != nil && r.pass.at.Index >= index, r.marked
		r.mu.Unlock()
		if reached {
			return
		}
		select {
		case <-marked:
		case <-ctx.Done():
			return
		}
	}
}

// follow acts on a verdict.
func (r *Replica) follow(from honeyant.NodeID, v *verdict) error {
	odd, current := r.note(from, v)
	switch {
	case !current:
		return honeyant.E("compare.Verdict", honeyant.Stale, r.self.String(), nil)
	case odd && v.Refill == r.self:
		return r.host.Refill(from == r.self)
	case !odd && v.Refill != 0:
		return r.host.RenewSnapshot() // the damage may have come with the last snapshot
	}
	return nil
}

// note remembers a verdict if it is current.
func (r *Replica) note(from honeyant.NodeID, v *verdict) (odd, current bool) {
	leader := r.host.Leader()
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.pass
	if from != leader || v.Right == "" || p == nil || p.at.Index != v.Mark || !wait.Over(p.done) || p.err != nil {
		return false, false
	}
	r.odd = p.digest != v.Right
	r.copied = r.copied && (r.odd || !v.Proven)
	return r.odd, true
}

package consistency

// Every machine with metadata answers for its own replica. It follows a verdict only if that comes
// from its leader and concerns the very digest that it still holds (A2).

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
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
	file   replicaStateFile
	wanted chan struct{} // holds one token while the leader is to be asked for a comparison

	mu        sync.Mutex    // guards the rest
	pass      *pass         // of the last mark; may be nil
	marked    chan struct{} // closed and replaced at each mark
	restUntil time.Time
	standing  replicaState
	stored    replicaState // in the file
	skipping  bool         // since the last mark or epoch
}

// NewReplica returns the Replica of the state in dir. It wants a comparison, because its machine
// has just started.
func NewReplica(self honeyant.NodeID, host Host, fs vfs.FS, dir string, log *slog.Logger) *Replica {
	r := &Replica{self: self, host: host, log: log, file: replicaStateFile{fs, dir}, wanted: make(chan struct{}, 1), marked: make(chan struct{})}
	known, err := r.file.load()
	if err != nil {
		log.Warn("cannot read what is known about this machine's metadata, so it has no say in the next comparison", "error", err)
		known = replicaState{Copied: true}
	}
	r.standing, r.stored = known, known
	wait.Wake(r.wanted)
	return r
}

// setLocked changes the standing. After an error the change holds until the next start, and the
// next call tries again to store it.
func (r *Replica) setLocked(s replicaState) error {
	r.standing = s
	if s.equal(r.stored) {
		return nil
	}
	err := r.file.save(s)
	if err != nil {
		r.log.Warn("cannot store what is known about this machine's metadata", "error", err)
		return err
	}
	r.stored = s
	return nil
}

// standAlone is for the only member, whose state is right by definition.
func (r *Replica) standAlone() {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.setLocked(replicaState{}) // it is logged
}

// Marked takes over the snapshot at a mark. It does not block.
func (r *Replica) Marked(at meta.Position, s Snapshot) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropLocked()
	r.pass = startPass(at, s, r.rest)
	r.pass.gaps = r.standing.Gaps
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

// Missed notes that the log has no batch after a position, although it has later ones (A1).
func (r *Replica) Missed(at meta.Position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.skipping {
		return
	}
	r.skipping = true
	_ = r.setLocked(r.standing.withGap(at)) // a full disk must not halt every replica
	if r.standing.Odd {
		return
	}
	r.log.Warn("skipped a change of the metadata that does not follow the last one; asking for a comparison", "entry", at.Index)
	wait.Wake(r.wanted)
}

// Opened notes that a new epoch has begun, in which batches take effect again.
func (r *Replica) Opened() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.skipping = false
}

// Contested reports whether the state is known to differ from another one. Such a state must be
// kept aside before a snapshot replaces it.
func (r *Replica) Contested() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.standing.Odd || r.standing.Disputed
}

// Replacing must precede the installation of a snapshot. The gaps stay, because the snapshot may be
// this replica's own.
func (r *Replica) Replacing() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropLocked()
	r.skipping = false
	wait.Wake(r.wanted)
	return r.setLocked(replicaState{Copied: true, Gaps: r.standing.Gaps})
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
	return answer{At: at, replicaState: r.standing}, r.pass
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
	a.At, a.Gaps, a.Records = p.at, p.gaps, p.records.Load()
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
func (r *Replica) follow(from honeyant.NodeID, v *conclusion) error {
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
func (r *Replica) note(from honeyant.NodeID, v *conclusion) (odd, current bool) {
	leader := r.host.Leader()
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.pass
	if from != leader || p == nil || p.at.Index != v.Mark || !wait.Over(p.done) || p.err != nil {
		return false, false
	}
	_ = r.setLocked(r.standing.after(v, p)) // a full disk must not prevent a refill
	return r.standing.Odd, true
}

// after returns the standing that follows from a verdict on a pass.
func (s replicaState) after(v *conclusion, p *pass) replicaState {
	if p.at.Lacks(v.Furthest) {
		s = s.withGap(p.at) // no later batch shows the loss of an epoch's last one
	}
	s.Disputed = v.Right == ""
	if s.Disputed {
		return s
	}
	s.Odd = p.digest != v.Right
	s.Copied = s.Copied && (s.Odd || !v.Proven)
	if v.Unanimous {
		s.Gaps = slices.DeleteFunc(slices.Clone(s.Gaps), func(g gap) bool { return slices.Contains(p.gaps, g) })
	}
	return s
}

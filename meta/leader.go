package meta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/lease"
)

// LeaderOptions configure a Leader. Zero values mean the defaults.
type LeaderOptions struct {
	// Now supplies the timestamps of operations. Default time.Now.
	Now func() time.Time
	// StoreUp reports whether a store is reachable. If nil, all stores count as up.
	StoreUp func(honeyant.StoreID) bool
	// Full reports whether the metadata disk has room only for deletes (rule 9). If nil, the disk
	// never counts as full.
	Full func() bool
	// SessionTTL is how long a session may be silent before it is suspect. A suspect session loses
	// what it holds as soon as another session needs it (rules 17, 18). Default 4 s. The
	// colony's patience may stretch it.
	SessionTTL time.Duration
	// DeadAfter is how long a session may be silent before it is closed, even without a conflict.
	// Default 10 min.
	DeadAfter time.Duration
	// MaxBatch is the size in bytes at which a batch stops accepting operations (rule 24). Default
	// 256 KiB.
	MaxBatch int
	// MaxInFlight is how many batches may be proposed and not yet applied. Default 4.
	MaxInFlight int
	// LeaseTTL is how long a session may use its shared leases after an acknowledged renewal.
	// Default 1 s. Sessions on slow links get more: see leaseTTLs.
	LeaseTTL time.Duration
	// RenewPatience is how long a renewal may wait in order to share a leadership check with other
	// calls; 0 means no wait. Sessions renew four times per LeaseTTL, so it should be well below a
	// quarter of that.
	RenewPatience time.Duration
	// MaxLeases bounds the shared and exclusive leases of all sessions, about 130 bytes each.
	// Default 64 Ki.
	MaxLeases int
	// RecallLimit is how long the leader waits for a recalled exclusive lease before it ends all
	// leases of the holder. The default is 2.5 times honeyant.StoreTimeout, because the holder has
	// to store its data first.
	RecallLimit time.Duration
	// Log gets a line whenever leadership is gained or lost, or the leader closes a session. If
	// nil, nothing is logged.
	Log *slog.Logger
}

func (o LeaderOptions) withDefaults() LeaderOptions {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Full == nil {
		o.Full = func() bool { return false }
	}
	if o.SessionTTL <= 0 {
		o.SessionTTL = 4 * time.Second
	}
	if o.DeadAfter <= 0 {
		o.DeadAfter = 10 * time.Minute
	}
	if o.MaxBatch <= 0 {
		o.MaxBatch = 256 << 10
	}
	if o.MaxInFlight <= 0 {
		o.MaxInFlight = 4
	}
	if o.LeaseTTL <= 0 {
		o.LeaseTTL = time.Second
	}
	if o.RecallLimit <= 0 {
		o.RecallLimit = honeyant.StoreTimeout * 5 / 2
	}
	if o.MaxLeases <= 0 {
		o.MaxLeases = 64 << 10
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return o
}

// Leader runs operations while its node leads. It lives as long as the node. Each election, and
// each restart after a failed proposal, creates a new leadership that keeps nothing from the
// previous one. Safe for concurrent use.
type Leader struct {
	state    *State
	proposer Proposer
	o        LeaderOptions

	retags              atomic.Uint64
	opened, logsChanged chan struct{} // capacity 1

	mu  sync.Mutex  // guards cur
	cur *leadership // nil: not leading
}

// NewLeader returns a Leader for the node's state. Nothing runs until Lead is called.
func NewLeader(state *State, p Proposer, o LeaderOptions) *Leader {
	return &Leader{state: state, proposer: p, o: o.withDefaults(), opened: make(chan struct{}, 1), logsChanged: make(chan struct{}, 1)}
}

// Call is an operation with the information needed to run it exactly once.
type Call struct {
	// Session is the caller. It is 0 for an administrator or the cluster itself, whose changes are
	// idempotent.
	Session honeyant.SessionID
	// Slot and Seq identify a change within the session. A slot carries one change at a time, each
	// with a higher Seq than the last. Reads need neither.
	Slot uint32
	Seq  uint64
	// Retry is set if the change may have been sent before. The leader then stores its result in
	// the slot even if it is an error.
	Retry bool
	// Stamp orders a session's messages about open files: Open, Release, Make with Open, Reassert
	// and ReleaseOpens.
	Stamp uint64
	// Lease requests shared leases on the inodes that the reply describes; see DoLeased.
	Lease bool
	// Cover lists inodes that the session will not serve from its cache until it knows the outcome
	// of this change. The leader need not recall the session's leases on them. It does recall those
	// on any other inode that the change touches.
	Cover []lease.OpenFile
	// Unchecked lets a read that gets a Grant go without the leadership check. The session must
	// accept the reply only if its leases of that Grant are still valid when it arrives: no later
	// leader has then changed an inode. From level 4 on.
	Unchecked bool
	// Hold requests the exclusive lease on the file that a Make creates, if that needs no wait. The
	// reply's Taken has it. From level 4 on.
	Hold bool
	Op   Op

	leases  lease.Call
	actsFor honeyant.SessionID // Tx.actsFor of the last evaluation
	yields  bool               // the call may return Busy instead of waiting for a recall
	survey  *lastReplicaScan   // if it removesStores
}

// Do runs a call. The op must not be modified until Do returns. A successful change is on stable
// storage on a quorum. A read sees every change that was acknowledged to anyone before Do began.
//
// Besides the operation's own errors, Do returns:
//   - NotLeader: the outcome is unknown. Send the call to the leader with the same Slot and Seq,
//     and with Retry set.
//   - Unavailable: ctx ended. The outcome is unknown, too.
//   - Fenced: the session is dead.
//   - Stale: the slot has already seen a higher Seq.
func (l *Leader) Do(ctx context.Context, call Call) (Reply, error) { return l.serve(ctx, &call) }

func (l *Leader) serve(ctx context.Context, call *Call) (Reply, error) {
	defer call.leases.StopWaiting()
	t, err := l.leadership()
	if err != nil {
		return nil, err
	}
	if call.Session != 0 && t.sessions.hear(call.Session) == nil {
		if _, err := t.fenced(ctx, call.Session); !errors.Is(err, ErrExpired) {
			return nil, err
		}
		return answerEnded(l.state.View(), call)
	}
	if ReadOnly(call.Op) {
		return t.read(ctx, call)
	}
	if s := t.sessions.get(call.Session); s != nil {
		s.changes.Add(1)
	}
	if call.Session != 0 && (call.Slot >= MaxSlots || call.Seq == 0) {
		return nil, honeyant.E("meta.Do", honeyant.Invalid, call.Op.Code().String(), fmt.Errorf("slot %d seq %d", call.Slot, call.Seq))
	}
	if removesStores(call.Op) {
		end, err := beginSurvey(ctx, t, call)
		defer end()
		if err != nil {
			return nil, err
		}
	}
	switch op := call.Op.(type) {
	case *OpenView:
		defer t.logs.pause()()
		if err := t.prepareView(ctx); err != nil {
			return nil, err
		}
	case *DropView:
		if err := t.vacate(ctx, op); err != nil {
			return nil, err
		}
	case *Make:
		if call.Hold {
			return makeAndTake(ctx, t, call, op)
		}
	case *TakeOwner:
		return t.takeOwner(ctx, call, op)
	case *RemoveNode, *RaiseIncarnation:
		var node honeyant.NodeID
		if op, ok := op.(*RemoveNode); ok {
			node = op.ID
		}
		undo, err := t.retireLeases(ctx, call, node)
		if err != nil {
			undo()
			return nil, err
		}
		reply, err := doEndingSessions(ctx, t, call, node)
		if err != nil {
			undo()
		}
		return reply, err
	}
	return t.do(ctx, call)
}

// Direct returns a Doer that calls this Leader without a session, for the cluster's own operations.
func (l *Leader) Direct() Doer { return direct{l} }

type direct struct{ l *Leader }

func (d direct) Do(ctx context.Context, op Op) (Reply, error) { return d.l.Do(ctx, Call{Op: op}) }

func (l *Leader) leadership() (*leadership, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cur == nil || l.cur.ctx.Err() != nil { // on a disk that hangs, an ended one stays for long
		return nil, honeyant.E("meta.Do", honeyant.NotLeader, "", nil)
	}
	return l.cur, nil
}

// Retags counts the policy changes that this leader has finished applying to their trees. Each one
// may have changed how many copies chunks need, and where.
func (l *Leader) Retags() uint64 { return l.retags.Load() }

// TakeWriters returns how many changes the sessions of each node have sent since the last call.
func (l *Leader) TakeWriters() map[honeyant.NodeID]int {
	t, err := l.leadership()
	if err != nil {
		return nil
	}
	writers := map[honeyant.NodeID]int{}
	for _, s := range t.sessions.list() {
		if n := s.changes.Swap(0); n > 0 {
			writers[s.node] += int(n)
		}
	}
	return writers
}

// Epoch returns the epoch in which this node leads; ok is false if it does not lead.
func (l *Leader) Epoch() (epoch uint64, ok bool) {
	t, err := l.leadership()
	if err != nil {
		return 0, false
	}
	return t.epoch, true
}

// Level returns the format level of the applied state.
func (l *Leader) Level() wire.Level { return l.state.Level() }

// EpochOpened wakes one receiver after a new epoch has opened.
func (l *Leader) EpochOpened() <-chan struct{} { return l.opened }

// Lead serves calls until ctx ends, and returns the cause. The caller must end ctx when the node
// stops leading. term is used only for logging. If a proposal fails, all unapplied changes are
// dropped, their callers get NotLeader, and a new epoch is opened (rule 1). Only one Lead may run
// at a time.
func (l *Leader) Lead(ctx context.Context, term uint64) error {
	pause := firstPause
	for ctx.Err() == nil {
		served, err := l.leadOnce(ctx, term)
		if ctx.Err() != nil {
			break
		}
		l.o.Log.Warn("metadata leadership interrupted", "term", term, "cause", err)
		if served {
			pause = firstPause
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
		pause = wait.Next(pause, firstPause, time.Second)
	}
	return context.Cause(ctx)
}

// firstPause is the delay before a new epoch is opened. It doubles after each failed attempt.
const firstPause = 5 * time.Millisecond

// leadOnce opens an epoch and serves calls until it ends.
func (l *Leader) leadOnce(ctx context.Context, term uint64) (served bool, err error) {
	open := command{Kind: commandEpoch}
	result, err := l.proposer.Propose(open.encode())()
	if err != nil {
		return false, err
	}
	opened, ok := result.(EpochOpened)
	if !ok {
		return false, fmt.Errorf("epoch-open: %v", result)
	}
	t, err := newLeadership(ctx, l, opened.Epoch)
	if err != nil {
		return false, err
	}
	l.o.Log.Info("metadata leadership", "term", term, "epoch", t.epoch, "sessions", len(t.sessions.list()))
	l.mu.Lock()
	l.cur = t
	l.mu.Unlock()
	wait.Wake(l.opened)
	err = t.serve()
	l.mu.Lock()
	l.cur = nil
	l.mu.Unlock()
	return true, err
}

// Renewal is the leader's reply to a session's keep-alive.
type Renewal struct {
	Epoch uint64        // when it changes, the session must call Reassert
	TTL   time.Duration // after a longer silence the session is suspect
	// LeaseTerm identifies the session's current set of shared leases. It changes whenever the
	// session has lost them all, and is 0 if the session has none and gets none. The leases are
	// valid for LeaseTTL from the moment the renewal was sent.
	LeaseTerm uint64
	LeaseTTL  time.Duration
	// Policies stays the same for as long as the policies of all directories do. 0: not told.
	Policies uint64
	// Owners changes with the owner of any tree. 0: no tree has ever had one.
	Owners uint64
}

// Renew records that the session is alive. It returns Fenced if the session is dead, and NotLeader
// if this node does not lead.
func (l *Leader) Renew(ctx context.Context, s honeyant.SessionID) (Renewal, error) {
	return l.RenewLeases(ctx, s, 0, false)
}

// Reassert registers a session's open files after a change of epoch. The list may be split over
// several calls; last marks the final one. No orphan is deleted until every session has done this
// or is dead (rule 22). as.Term is the session's lease term when it began the list, which includes
// the files that it opened under leases of earlier terms. If the epoch has changed again, Reassert
// returns Stale and the session must start over.
func (l *Leader) Reassert(s honeyant.SessionID, as Reasserted, open []lease.OpenFile, last bool) error {
	const op = "meta.Reassert"
	t, err := l.leadership()
	if err != nil {
		return err
	}
	if t.epoch != as.Epoch && (as.Epoch != 0 || last) {
		return honeyant.E(op, honeyant.Stale, "", fmt.Errorf("epoch is %d, not %d", t.epoch, as.Epoch))
	}
	if t.sessions.hear(s) == nil {
		return honeyant.E(op, honeyant.Fenced, "", fmt.Errorf("session %d", s))
	}
	return t.reassert(s, as, open, last)
}

// Reasserted identifies the moment at which a session listed its open files.
type Reasserted struct {
	Epoch uint64 // 0: any epoch; not allowed in the last call
	Term  uint64 // the session's lease term; 0: none
	Stamp uint64
}

func (t *leadership) reassert(s honeyant.SessionID, as Reasserted, open []lease.OpenFile, last bool) error {
	for _, f := range open {
		t.opens.Add(s, f, as.Stamp)
	}
	if t.sessionEnded(s) {
		return errFenced(t.l.state.View(), s)
	}
	if !last {
		return nil
	}
	known, back := t.opens.Reasserted(s), t.opens.Revived(s, as.Term)
	if known || back {
		t.wakeReaper()
	}
	return nil
}

// ReleaseOpens unregisters open files of a session. A registration that is newer than the release's
// stamp stays.
func (l *Leader) ReleaseOpens(s honeyant.SessionID, files []ReleasedFile) error {
	t, err := l.leadership()
	if err != nil {
		return err
	}
	if t.sessions.hear(s) == nil {
		return nil // all its registrations are gone
	}
	for _, f := range files {
		t.opens.Remove(s, f.OpenFile, f.Stamp)
		t.releasedOrphan(f.OpenFile)
	}
	return nil
}

// ReleasedFile is an inode that a session no longer has open, as of Stamp.
type ReleasedFile struct {
	lease.OpenFile
	Stamp uint64
}

// OpensKnown reports whether all live sessions have reported their open files in this epoch.
func (l *Leader) OpensKnown() bool {
	t, err := l.leadership()
	return err == nil && t.opens.Known()
}

// SessionStatus is a live session as the leader sees it.
type SessionStatus struct {
	ID      honeyant.SessionID
	Node    honeyant.NodeID
	Name    string
	Silence time.Duration // since its last message
	Suspect bool          // silent for more than the TTL
}

// Sessions lists the live sessions, nil if this node does not lead.
func (l *Leader) Sessions() []SessionStatus {
	t, err := l.leadership()
	if err != nil {
		return nil
	}
	var list []SessionStatus
	for _, s := range t.sessions.list() {
		silence := t.sessions.silence(s)
		list = append(list, SessionStatus{ID: s.id, Node: s.node, Name: s.name, Silence: silence, Suspect: silence > t.patience.sessionTTL()})
	}
	return list
}

// Opens returns the number of inodes that are known to be open.
func (l *Leader) Opens() int {
	t, err := l.leadership()
	if err != nil {
		return 0
	}
	return t.opens.Len()
}

var errLeadershipLost = errors.New("leadership lost")

package raft

import (
	"cmp"
	"errors"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// StateMachine is what the log is applied to. Apply, Checkpoint, Flush and Restore are
// called by one goroutine at a time.
type StateMachine interface {
	// Apply is called in log order. result goes to the caller of Propose, if that is on this node.
	// An error halts this node's part in consensus; the entry is never skipped (rule 9).
	Apply(index, term uint64, cmd []byte) (result any, err error)
	// AppliedIndex returns the index of the last command in the state.
	AppliedIndex() (uint64, error)
	// Flush makes all applied commands durable.
	Flush() error
	// Checkpoint creates dir as a durable copy of the state. Files in it whose names end in .sst or
	// .blob never change afterwards, so they may be shared by hard link.
	Checkpoint(dir string) error
	// Restore durably replaces the state with the checkpoint in dir. It must move or copy the
	// files, because dir is deleted afterwards.
	Restore(dir string) error
}

// Timings are the timeouts of elections and waits. Zero values select the defaults, given last in
// each comment.
type Timings struct {
	// Heartbeat: an election starts when the leader is silent for one to three times this; 800 ms.
	Heartbeat   time.Duration
	Election    time.Duration // length of one round of votes; Heartbeat
	LeaderLease time.Duration // a leader steps down after this long without a quorum; Heartbeat
	// Commit: after the last entry of a burst, followers apply it within twice this; 1 s.
	Commit        time.Duration
	Propose       time.Duration // limit for a proposal, longer than MirrorSilence; 15 s
	Network       time.Duration // one raft call or dial; 3 s
	Progress      time.Duration // longest interval between a node's progress reports; 500 ms
	MirrorSilence time.Duration // silence of the mirror before the leader goes solo; 10 s
	CloseWait     time.Duration // how long Close waits for a hung disk; 10 s
}

func (t Timings) withDefaults() Timings {
	set := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	set(&t.Heartbeat, 800*time.Millisecond)
	set(&t.Election, t.Heartbeat)
	set(&t.LeaderLease, t.Heartbeat)
	set(&t.Commit, time.Second)
	set(&t.Propose, 15*time.Second)
	set(&t.Network, 3*time.Second)
	set(&t.Progress, 500*time.Millisecond)
	set(&t.MirrorSilence, 10*time.Second)
	set(&t.CloseWait, 10*time.Second)
	return t
}

// Limits bound memory and disk use, in bytes. Zero values select the defaults, given last in each
// comment.
type Limits struct {
	LogGrowth   int64 // growth of the log that triggers a snapshot; 64 MiB
	LogTrailing int64 // log kept before a snapshot for lagging followers; 16 MiB
	EntryCache  int64 // newest entries kept in memory for followers; 2 MiB
	MaxCommand  int   // a longer command is refused; 2 MiB
	LogMemtable int64 // each of the log's two memtables; 2 MiB
}

func (l Limits) withDefaults() Limits {
	l.LogGrowth = cmp.Or(l.LogGrowth, 64<<20)
	l.LogTrailing = cmp.Or(l.LogTrailing, 16<<20)
	l.EntryCache = cmp.Or(l.EntryCache, 2<<20)
	l.MaxCommand = cmp.Or(l.MaxCommand, 2<<20)
	return l
}

// Events are callbacks to the layer above. They are called one at a time from a goroutine of this
// package, and may block. Any may be nil.
type Events struct {
	// OnLeader is called when this node starts or stops leading, with the term at that time.
	// If an earlier callback keeps a new leader from this call for seconds, it hands over.
	OnLeader func(leading bool, term uint64)
	// OnHalt is called with the cause when this node halts (C3). It can then only be closed.
	OnHalt func(error)
	// OnMirror is called when the mirror comes in sync or the leader goes solo, so that the layer
	// above can commit that fact (rule 3).
	OnMirror func(inSync bool)
	// OnSuperseded is called when another node has a higher incarnation. This node has halted, and
	// its metadata must not be used again (rule 4).
	OnSuperseded func(incarnation uint64)
	// OnDamage is called when a snapshot is too damaged to send. It should call VerifyFiles.
	OnDamage func()
	// OnWentBack is called when Past.Ahead has been set.
	OnWentBack func()
}

// Options configure a Node.
type Options struct {
	Dir     string // where log and snapshot live; created if missing
	Self    honeyant.NodeID
	Network rpc.Network
	Resolve rpc.Resolver
	FSM     StateMachine
	FS      vfs.FS       // the real disk if nil; for crash tests
	Log     *slog.Logger // slog.Default if nil
	Events  Events
	Timings Timings
	Limits  Limits
	Level   wire.Level // the colony's format level, as recorded in FSM
	// MayRest reports whether heartbeats may pause while the log does not grow. nil means never.
	MayRest func() bool
	// Others are the colony's other nodes. Member is whether the colony lists this node as a voter
	// or learner. Both come from outside Dir, so they survive its loss.
	Others []honeyant.NodeID
	Member bool

	salvage bool // open a log that is damaged near its end
}

func (o *Options) check() error {
	var errs []error
	if o.Dir == "" {
		errs = append(errs, errors.New("no Dir"))
	}
	if o.Self == 0 {
		errs = append(errs, errors.New("no Self"))
	}
	if o.FSM == nil {
		errs = append(errs, errors.New("no FSM"))
	}
	if o.FS == nil {
		o.FS = vfs.Default
	}
	o.Log = cmp.Or(o.Log, slog.Default())
	o.Timings, o.Limits = o.Timings.withDefaults(), o.Limits.withDefaults()
	if err := errors.Join(errs...); err != nil {
		return honeyant.E("consensus.Open", honeyant.Invalid, "options", err)
	}
	return nil
}

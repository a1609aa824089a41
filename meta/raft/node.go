package raft

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// Node is this machine's part in the replication of one log. Safe for concurrent use.
type Node struct {
	o         Options
	log       *logStore
	overlap   *overlappedLog
	snapshots *snapshotStore
	fsm       *fsm
	transport *transport
	raft      *hraft.Raft
	events    *eventQueue
	progress  *progress
	verify    *verifier
	pacer     *pacer
	past      *lossGuard
	transfers *transfers

	incarnation incarnation
	superseded  sync.Once

	steppedAside chan struct{} // holds one token after StepAside

	ctx      context.Context // canceled by Close or a halt
	cancel   context.CancelCauseFunc
	dead     chan struct{} // closed right after ctx ends
	haltOnce sync.Once
	work     sync.WaitGroup
	close    sync.Once
	closeErr error
	trim     chan struct{} // holds one token when the log may have grown too far
	opened   chan struct{} // closed when Open has set the fields above
	halted   func(error)   // replaces halt for a node that is opened offline
}

// Subdirectories of Options.Dir.
const (
	logDir      = "log"
	snapshotDir = "snapshots"
)

// Open starts the node from the contents of Options.Dir. A node with a new directory is not in any
// cluster yet. Either Bootstrap makes it the first member, or a leader adds it.
func Open(o Options) (*Node, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.Network == nil || o.Resolve == nil {
		return nil, honeyant.E("consensus.Open", honeyant.Invalid, "options", errors.New("no Network or Resolve"))
	}
	n := &Node{o: o, events: newEventQueue(), trim: make(chan struct{}, 1), opened: make(chan struct{})}
	n.ctx, n.cancel = context.WithCancelCause(context.Background())
	n.dead, n.steppedAside = make(chan struct{}), make(chan struct{}, 1)
	context.AfterFunc(n.ctx, func() { close(n.dead) })
	err := n.open()
	close(n.opened)
	if err != nil {
		n.haltOnce.Do(func() {}) // disable halt from here on
		n.cancel(err)
		n.work.Wait()
		n.events.close()
		return nil, honeyant.E("consensus.Open", honeyant.Other, o.Dir, err)
	}
	return n, nil
}

func (n *Node) open() error {
	if err := n.openStores(); err != nil {
		return err
	}
	var err error
	if n.past, err = loadPast(n); err == nil {
		err = n.checkWhole()
	}
	if err != nil {
		return errors.Join(err, n.log.close())
	}
	n.snapshots.admit, n.snapshots.sound = n.past.mayInstall, n.soundToSend
	layer := newStreamLayer(n)
	n.transport = newTransport(n.ctx, layer, n.o.Timings.Network, newRaftLog(n.o.Log))
	n.transport.last = n.log.durable
	n.progress, n.pacer = newProgress(n), &pacer{n: n}
	n.transfers = &transfers{n: n, refused: make(chan struct{}, 1)}
	n.transport.redundant = n.progress.redundant
	n.verify = &verifier{confirm: n.confirm, life: n.ctx}
	n.log.stored = n.entriesStored
	leading := make(chan bool, 16)
	n.overlap = &overlappedLog{logStore: n.log, past: n.past}
	n.transport.term = n.overlap.terms.newest
	network := newOrderedTransport(gatedTransport{n.transport, n.overlap})
	raft, err := hraft.NewRaft(n.config(leading), n.fsm, n.overlap, n.overlap, n.snapshots, network)
	if err != nil {
		return errors.Join(err, n.transport.Close(), n.progress.listen.Close(), n.log.close())
	}
	n.raft = raft
	n.overlap.raft.Store(raft)
	n.work.Go(n.past.run)
	n.work.Go(func() { n.watchLeadership(leading) })
	n.work.Go(n.watchLog)
	n.work.Go(n.transfers.watch)
	n.progress.start()
	return nil
}

// openLog opens log and snapshots.
func (n *Node) openLog() error {
	fs := n.o.FS
	if err := makeDir(fs, n.o.Dir); err != nil {
		return err
	}
	var err error
	if n.snapshots, err = openSnapshotStore(fs, fs.PathJoin(n.o.Dir, snapshotDir)); err != nil {
		return err
	}
	if n.log, err = openLogStore(fs.PathJoin(n.o.Dir, logDir), &n.o, n.halt); err != nil {
		return err
	}
	if err := n.incarnation.load(n.log); err != nil {
		return errors.Join(err, n.log.close())
	}
	n.log.trimTop, n.log.covered = n.snapshots.trimTop, n.snapshots.covered
	return nil
}

// openStores opens log and snapshots and brings the state machine up to the snapshot.
func (n *Node) openStores() error {
	err := n.openLog()
	if err != nil {
		return err
	}
	if n.fsm, err = newFSM(n.o.FSM, n.snapshots, n.halt, n.gate); err == nil {
		err = n.fsm.catchUp()
	}
	if snap := n.snapshots.current(); err == nil && snap != nil {
		if last, _ := n.log.durable(); last != 0 && last < snap.index {
			// A crash came between installing the snapshot and trimming the log.
			err = n.log.DeleteRange(0, last)
		}
	}
	if err == nil {
		err = fsutil.Sync(n.o.FS.OpenDir(n.o.Dir))
	}
	if err != nil {
		return errors.Join(err, n.log.close())
	}
	return nil
}

// config returns raft's configuration. It disables raft's own snapshots: watchLog takes them.
func (n *Node) config(leading chan<- bool) *hraft.Config {
	c := hraft.DefaultConfig()
	c.LocalID = serverID(n.o.Self)
	c.HeartbeatTimeout = n.o.Timings.Heartbeat
	c.ElectionTimeout = n.o.Timings.Election
	c.LeaderLeaseTimeout = n.o.Timings.LeaderLease
	c.CommitTimeout = n.o.Timings.Commit
	c.MaxAppendEntries = maxAppend
	c.BatchApplyCh = true
	c.ShutdownOnRemove = false
	c.TrailingLogs = 1024
	c.SnapshotInterval = 1 << 50
	c.SnapshotThreshold = 1 << 62
	c.NoSnapshotRestoreOnStart = true
	c.NoLegacyTelemetry = true
	c.NotifyCh = leading
	c.Logger = newRaftLog(n.o.Log)
	return c
}

// Halt permanently ends this node's part in consensus, for a cause that the layer above has found.
func (n *Node) Halt(cause error) { n.halt(cause) }

// halt permanently ends this node's part in consensus (C3). Any goroutine may call it.
func (n *Node) halt(err error) {
	if n.halted != nil {
		n.halted(err)
		return
	}
	n.haltOnce.Do(func() {
		if n.ctx.Err() != nil {
			return // errors during Close are caused by it
		}
		n.o.Log.Error("consensus halted", "error", err)
		n.cancel(err)
		n.work.Go(func() {
			<-n.opened
			// Heartbeats from a leader whose disk hangs would prevent an election.
			if n.transport != nil {
				_ = n.transport.Close()
			}
			if n.raft != nil {
				n.raft.Shutdown()
			}
		})
		if n.o.Events.OnHalt != nil {
			n.events.add(func() { n.o.Events.OnHalt(err) })
		}
	})
}

// Err returns why the node halted or closed, or nil while it runs.
func (n *Node) Err() error { return context.Cause(n.ctx) }

func (n *Node) watchLeadership(leading <-chan bool) {
	for leads := false; ; {
		var is bool
		select {
		case is = <-leading:
		case <-n.steppedAside:
			if !n.isAside() {
				continue
			}
		case <-n.ctx.Done():
			if !leads {
				return
			}
		}
		leads = is
		term := n.raft.CurrentTerm()
		n.pacer.lead(is)
		n.progress.leading(is, term)
		if is {
			n.expectToBegin(term)
		}
		if f := n.o.Events.OnLeader; f != nil {
			n.events.add(func() { f(is, term) })
		}
	}
}

// Bootstrap makes this node the only voter of a new cluster. It returns Conflict if the node
// already has a log.
func (n *Node) Bootstrap() error {
	err := n.raft.BootstrapCluster(hraft.Configuration{Servers: []hraft.Server{{
		Suffrage: hraft.Voter, ID: serverID(n.o.Self), Address: serverAddress(n.o.Self),
	}}}).Error()
	if errors.Is(err, hraft.ErrCantBootstrap) {
		// An earlier Bootstrap may have been interrupted before it stored the incarnation, or may
		// predate incarnations.
		return honeyant.E("consensus.Bootstrap", honeyant.Conflict, n.o.Dir, errors.Join(err, n.incarnation.adopt(1)))
	}
	if err != nil {
		return raftError("consensus.Bootstrap", err)
	}
	return n.incarnation.adopt(1)
}

// Propose appends cmd to the log, in the order of the calls, and retains it. It returns when raft
// has accepted cmd, which is at once unless several commands are waiting to be written.
//
// Call wait once. It blocks until cmd is applied on this node, for at most Timings.Propose, and
// returns the result of StateMachine.Apply. After an error, cmd may or may not be committed.
// NotLeader means that the caller should ask the leader.
func (n *Node) Propose(cmd []byte) (wait func() (result any, err error)) {
	const op = "consensus.Propose"
	if len(cmd) > n.o.Limits.MaxCommand {
		return func() (any, error) { return nil, honeyant.E(op, honeyant.TooLarge, "command", nil) }
	}
	if halted := n.Err(); halted != nil { // raft itself stops a moment later
		return func() (any, error) { return nil, honeyant.E(op, honeyant.Unavailable, "", halted) }
	}
	n.pacer.stir()
	future := n.raft.Apply(cmd, n.o.Timings.Propose)
	endWith(future, n.dead)
	return func() (any, error) {
		done := make(chan error, 1)
		go func() { done <- future.Error() }()
		select {
		case err := <-done:
			n.transfers.note(err)
			if err != nil {
				return nil, raftError(op, err)
			}
			out, ok := future.Response().(outcome)
			if !ok {
				return nil, honeyant.E(op, honeyant.Internal, "no outcome", nil)
			}
			return out.result, out.err
		case <-time.After(n.o.Timings.Propose):
			return nil, honeyant.E(op, honeyant.Unavailable, "", errors.New("not committed within "+n.o.Timings.Propose.String()))
		case <-n.ctx.Done():
			return nil, honeyant.E(op, honeyant.Unavailable, "", context.Cause(n.ctx))
		}
	}
}

// endWith makes a future's Error return when dead is closed. raft's futures have a channel for
// that, but raft does not always set it. A future that is queued when raft shuts down would then
// block its waiter for ever (https://github.com/hashicorp/raft/issues/498).
func endWith(f hraft.Future, dead chan struct{}) {
	v := reflect.ValueOf(f)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return // already resolved
	}
	if ch := v.Elem().FieldByName("ShutdownCh"); ch.IsValid() && ch.CanSet() && ch.IsNil() {
		ch.Set(reflect.ValueOf(dead))
	}
}

// raftError wraps an error from raft with the matching kind.
func raftError(op string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, hraft.ErrNotLeader), errors.Is(err, hraft.ErrLeadershipLost),
		errors.Is(err, hraft.ErrLeadershipTransferInProgress), errors.Is(err, hraft.ErrAbortedByRestore):
		return honeyant.E(op, honeyant.NotLeader, "", err)
	case errors.Is(err, hraft.ErrEnqueueTimeout), errors.Is(err, hraft.ErrRaftShutdown):
		return honeyant.E(op, honeyant.Unavailable, "", err)
	case honeyant.KindOf(err) != honeyant.Other:
		return honeyant.E(op, honeyant.Other, "", err)
	}
	return honeyant.E(op, honeyant.Internal, "", err)
}

// Leader returns the leader as far as this node knows, or false if it knows none.
func (n *Node) Leader() (honeyant.NodeID, bool) {
	_, id := n.raft.LeaderWithID()
	leader := nodeOf(id)
	if leader == n.o.Self && !n.IsLeader() {
		return 0, false
	}
	return leader, leader != 0
}

// IsLeader reports whether this node believes that it leads. Verify confirms that with a quorum.
func (n *Node) IsLeader() bool { return n.raft.State() == hraft.Leader && !n.isAside() }

// Term returns the newest term this node knows of.
func (n *Node) Term() uint64 { return n.raft.CurrentTerm() }

// Self is this node's ID.
func (n *Node) Self() honeyant.NodeID { return n.o.Self }

// await waits for one of raft's futures, or until ctx ends.
func (n *Node) await(ctx context.Context, op string, f hraft.Future) error {
	endWith(f, n.dead)
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		n.transfers.note(err)
		return raftError(op, err)
	case <-ctx.Done():
		return honeyant.E(op, honeyant.Unavailable, "", context.Cause(ctx))
	case <-n.ctx.Done():
		return honeyant.E(op, honeyant.Unavailable, "", context.Cause(n.ctx))
	}
}

// Close stops the node and flushes the state machine, which stays open. The outcome of pending
// proposals remains unknown. Close is idempotent.
func (n *Node) Close() error {
	n.close.Do(func() { n.closeErr = n.shut() })
	return n.closeErr
}

func (n *Node) shut() error {
	halted := n.ctx.Err() != nil
	n.haltOnce.Do(func() {}) // disable halt from here on
	n.cancel(honeyant.E("consensus.Close", honeyant.Unavailable, n.o.Dir, errors.New("closed")))
	stopped := make(chan error, 1)
	go func() { stopped <- errors.Join(n.raft.Shutdown().Error(), n.transport.Close(), n.overlap.settle()) }()
	select {
	case err := <-stopped:
		return errors.Join(err, n.release(!halted))
	case <-time.After(n.o.Timings.CloseWait): // raft hangs on a failed disk or a dead connection
		go func() {
			<-stopped
			_ = n.release(false) // the caller already has an error, and may have closed the FSM
		}()
		return honeyant.E("consensus.Close", honeyant.Unavailable, n.o.Dir, errors.New("raft did not stop"))
	}
}

// release frees what the node holds, after raft has stopped.
func (n *Node) release(flush bool) (err error) {
	n.progress.stop()
	n.verify.settle()
	n.work.Wait()
	n.events.close()
	if flush {
		err = n.o.FSM.Flush()
	}
	return errors.Join(err, n.log.close())
}

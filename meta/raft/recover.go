package raft

import (
	"errors"
	"fmt"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
)

// ForceSingle makes the node in Options.Dir the only voter, and treats its whole log as committed.
// It is the way out when the other voters are permanently lost (rule 3). incarnation must be higher
// than any that the cluster has had, so that the other nodes are refused and halt when they meet
// this one (rule 4).
//
// The node must not be running. Options needs Dir, Self and FSM, and also FS and Log if the node
// uses them. An interrupted call can be repeated. A log that is damaged near its end is cut there,
// and a state that is ahead of its log replaces the log. It returns NotExist if there is neither a
// log nor a state.
func ForceSingle(o Options, incarnation uint64) error {
	o.salvage = true
	return offline("consensus.ForceSingle", o, func(n *Node) error { return n.forceSingle(incarnation) })
}

// offline opens Options.Dir of a node that is not running, calls work, and closes it again.
func offline(op string, o Options, work func(*Node) error) error {
	if err := o.check(); err != nil {
		return err
	}
	n := &Node{o: o}
	var broken error
	n.halted = func(err error) { broken = errors.Join(broken, err) }
	if err := n.openStores(); err != nil {
		return honeyant.E(op, honeyant.Other, o.Dir, err)
	}
	err := work(n)
	if broken != nil {
		err = broken // raft ignores errors from the state machine
	}
	if err = errors.Join(err, n.log.close()); err != nil {
		return honeyant.E(op, honeyant.Other, o.Dir, err)
	}
	return nil
}

func (n *Node) forceSingle(incarnation uint64) error {
	if n.end().index == 0 && n.fsm.applied.Load() == 0 {
		return honeyant.E("consensus.ForceSingle", honeyant.NotExist, n.o.Dir, errors.New("this node has no log"))
	}
	if n.Incarnation() > incarnation {
		return honeyant.E("consensus.ForceSingle", honeyant.Invalid, n.o.Dir, fmt.Errorf("incarnation %d is not above %d", incarnation, n.Incarnation()))
	}
	// Raise the incarnation first. Once this node is the only voter, it must never pass for a
	// member of the old cluster.
	if err := n.incarnation.raise(incarnation); err != nil {
		return err
	}
	if n.checkWhole() != nil {
		if err := n.beginBehindState(); err != nil {
			return err
		}
	}
	if err := hraft.RecoverCluster(n.config(nil), n.fsm, n.log, n.log, n.snapshots, nil, n.single()); err != nil {
		return err
	}
	return n.log.Set(pastKey, nil) // this node's log now defines the colony's history
}

// beginBehindState turns the state into the snapshot, and deletes the log up to it. It is for a log
// that no longer connects to the state or the snapshot.
func (n *Node) beginBehindState() error {
	applied := n.fsm.applied.Load()
	if first, _ := n.log.FirstIndex(); first > applied+1 {
		return honeyant.E("consensus.ForceSingle", honeyant.Corrupt, n.o.Dir, fmt.Errorf("entries %d to %d are missing", applied+1, first-1))
	}
	term, err := n.log.GetUint64([]byte(termKey))
	if err != nil {
		return err
	}
	term = max(term, n.end().term, 1)
	if err := n.log.SetUint64([]byte(termKey), term); err != nil {
		return err
	}
	state, err := n.fsm.Snapshot()
	if err != nil {
		return err
	}
	defer state.Release()
	sink, err := n.snapshots.Create(hraft.SnapshotVersionMax, applied, term, n.single(), applied, nil)
	if err != nil {
		return err
	}
	if err := errors.Join(state.Persist(sink), sink.Close()); err != nil {
		return err
	}
	return n.log.DeleteRange(0, applied)
}

// Stored describes the directory of a node that is not running.
type Stored struct {
	Incarnation uint64
	Past        LogLoss
	Last        uint64 // the newest entry in log or snapshot
	Whole       bool   // snapshot and log have no gap: the state can be rebuilt from them
}

// Inspect describes Options.Dir. With verify, it reads all files. The node must not be running, and
// Options.FSM is not used. It returns Corrupt if the directory is damaged.
func Inspect(o Options, verify bool) (s Stored, err error) {
	if err := o.check(); err != nil {
		return s, err
	}
	n := &Node{o: o, halted: func(error) {}}
	if err := n.openLog(); err != nil {
		return s, honeyant.E("consensus.Inspect", honeyant.Other, o.Dir, err)
	}
	s = Stored{Incarnation: n.Incarnation(), Last: n.end().index, Whole: n.checkGap() == nil}
	if n.past, err = loadPast(n); err == nil {
		s.Past = n.Past()
	}
	if unpaced := func(int64) error { return nil }; verify && err == nil {
		err = n.log.db.Verify(unpaced)
		if snap := n.snapshots.current(); snap != nil && n.snapshots.verify(snap, unpaced) != nil {
			s.Whole = false
		}
	}
	return s, errors.Join(err, n.log.close())
}

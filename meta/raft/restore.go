package raft

import (
	"errors"
	"fmt"
	"io/fs"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// Restore creates a new log in Options.Dir that continues from the state in Options.FSM. This node
// becomes the only voter of the given incarnation, and nodes that join get the state as a snapshot
// first. The node must not be running. It returns Exist if the directory exists.
//
// A half-finished restore cannot be started (C11). The log, the incarnation and the snapshot are
// written to a temporary directory, each durable before the next. One rename then moves it into
// place, and the parent is synced. If interrupted before the rename, Restore can be repeated; after
// it, the restore is complete.
func Restore(o Options, incarnation uint64) error {
	const op = "consensus.Restore"
	if err := o.check(); err != nil {
		return err
	}
	switch _, err := o.FS.Stat(o.Dir); {
	case err == nil:
		return honeyant.E(op, honeyant.Exist, o.Dir, errors.New("this node has a log"))
	case !errors.Is(err, fs.ErrNotExist):
		return honeyant.E(op, honeyant.Internal, o.Dir, err)
	}
	beside := o
	beside.Dir = o.Dir + ".restoring"
	if err := o.FS.RemoveAll(beside.Dir); err != nil { // left by an interrupted restore
		return honeyant.E(op, honeyant.Internal, beside.Dir, err)
	}
	err := offline(op, beside, func(n *Node) error {
		if err := hraft.BootstrapCluster(n.config(nil), n.log, n.log, n.snapshots, nil, n.single()); err != nil {
			return err
		}
		return n.forceSingle(incarnation)
	})
	if err != nil {
		return err
	}
	if err := errors.Join(o.FS.Rename(beside.Dir, o.Dir), fsutil.Sync(o.FS.OpenDir(o.FS.PathDir(o.Dir)))); err != nil {
		return honeyant.E(op, honeyant.Internal, o.Dir, fmt.Errorf("take the new log: %w", err))
	}
	return nil
}

// single returns the configuration of a cluster of which this node is the only voter.
func (n *Node) single() hraft.Configuration {
	return hraft.Configuration{Servers: []hraft.Server{{
		Suffrage: hraft.Voter, ID: serverID(n.o.Self), Address: serverAddress(n.o.Self),
	}}}
}

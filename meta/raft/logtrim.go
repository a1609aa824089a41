package raft

import (
	"errors"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant/internal/wait"
)

// trimRetry is the pause after a failed snapshot.
const trimRetry = 10 * time.Second

// entriesStored is called by raft's main goroutine when entries became durable.
func (n *Node) entriesStored() {
	n.progress.stored()
	if _, grown, _ := n.log.size(); grown >= n.o.Limits.LogGrowth {
		wait.Wake(n.trim)
	}
}

// watchLog takes a snapshot whenever the log has grown by LogGrowth bytes (C5).
func (n *Node) watchLog() {
	for {
		select {
		case <-n.trim:
		case <-n.ctx.Done():
			return
		}
		if _, grown, _ := n.log.size(); grown < n.o.Limits.LogGrowth {
			continue
		}
		if err := n.Snapshot(); err != nil {
			n.o.Log.Warn("no snapshot", "error", err)
			retry := time.NewTimer(trimRetry)
			select {
			case <-retry.C:
			case <-n.ctx.Done():
			}
			retry.Stop()
		}
	}
}

// Snapshot takes a snapshot now, and trims the log before it to Limits.LogTrailing.
func (n *Node) Snapshot() error {
	bytes, _, entries := n.log.size()
	trailing := uint64(64)
	if bytes > 0 {
		trailing = max(1, uint64(float64(n.o.Limits.LogTrailing)/float64(bytes)*float64(entries)))
	}
	n.pacer.trail(trailing)
	err := n.await(n.ctx, "consensus.Snapshot", n.raft.Snapshot())
	if err != nil && !errors.Is(err, hraft.ErrNothingNewToSnapshot) {
		return err
	}
	n.log.snapshotTaken()
	return nil
}

// SnapshotBytes returns the size of the snapshot that a new member would get; 0 if there is none.
func (n *Node) SnapshotBytes() int64 {
	if snap := n.snapshots.current(); snap != nil {
		return snap.size
	}
	return 0
}

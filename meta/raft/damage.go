package raft

import (
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
)

// ErrDamaged is wrapped in the error of a halt if a file of the log or the snapshot is damaged.
var ErrDamaged = errors.New("the log or its snapshot is damaged")

// damaged wraps a Corrupt error from this package's own files in ErrDamaged.
func damaged(err error) error {
	if honeyant.KindOf(err) != honeyant.Corrupt {
		return err
	}
	return fmt.Errorf("%w: %w", ErrDamaged, err)
}

// checkGap fails if entries are missing between the snapshot and the log.
func (n *Node) checkGap() error {
	first, _ := n.log.FirstIndex()
	if covered, _ := n.snapshots.covered(); first > covered+1 {
		return honeyant.E("consensus.Open", honeyant.Corrupt, n.o.Dir, fmt.Errorf("entries %d to %d are missing", covered+1, first-1))
	}
	return nil
}

// checkWhole fails unless snapshot and log hold all that the state has applied (C15). New entries
// would otherwise get indexes that the state skips.
func (n *Node) checkWhole() error {
	if applied, end := n.fsm.applied.Load(), n.end().index; applied > end {
		return honeyant.E("consensus.Open", honeyant.Corrupt, n.o.Dir, fmt.Errorf("the log ends at entry %d, but entry %d was applied", end, applied))
	}
	return n.checkGap()
}

// VerifyFiles reads all tables of the log and the snapshot. It replaces a damaged snapshot with a
// new one, so verify the state first. It returns Corrupt if damage remains.
func (n *Node) VerifyFiles(pace pebblekv.Pace) error {
	if err := n.log.db.Verify(pace); err != nil {
		return err
	}
	snap := n.snapshots.current()
	if snap == nil {
		return nil
	}
	err := n.snapshots.verify(snap, pace)
	if errors.Is(err, honeyant.Corrupt) && n.snapshots.current() == snap {
		n.o.Log.Warn("the snapshot of the metadata is damaged; taking a new one", "error", err)
		if fresh := n.Snapshot(); fresh != nil {
			return errors.Join(err, fresh)
		}
	}
	if n.snapshots.current() != snap {
		return nil // it was replaced, so its files may have been deleted during the read
	}
	return err
}

// soundToSend verifies a snapshot before it is sent. Otherwise damage would spread, because the
// archive's checksums would be computed from the bad bytes.
func (n *Node) soundToSend(snap *snapshot) error {
	err := n.snapshots.verify(snap, func(int64) error { return n.Err() })
	if f := n.o.Events.OnDamage; f != nil && errors.Is(err, honeyant.Corrupt) {
		n.events.add(f)
	}
	return err
}

// verify reads all files of a snapshot.
func (s *snapshotStore) verify(snap *snapshot, pace pebblekv.Pace) error {
	if _, err := readManifest(s.fs, snap.dir); err != nil {
		return err
	}
	state := s.fs.PathJoin(snap.dir, stateName)
	if err := pebblekv.VerifyCheckpoint(s.fs, state, pace); err != nil {
		return err
	}
	files, err := archiveFiles(s.fs, state)
	if err == nil && archiveSize(files) != snap.size {
		err = honeyant.E("consensus.Verify", honeyant.Corrupt, state, errors.New("a file is missing or has changed its size"))
	}
	return err
}

package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// swapAbove is the most extents that are freed at once when a file is emptied. A file with more
// gets a new data ID, and the old one is queued for Reap.
const swapAbove = 16

// setSize truncates or extends a file. The caller updates the times and stores the inode.
func (t *Tx) setSize(op string, v honeyant.VolumeID, i *record.Inode, size uint64) error {
	if size < i.Attr.Size {
		if err := t.cutTail(op, v, i, size); err != nil {
			return err
		}
	}
	i.Attr.Size = size
	return nil
}

// cutTail removes a file's data from an offset on. A few extents are freed at once. Otherwise it
// hides them in O(1), by setting a floor (Inode.FloorOffset) or a new data ID, and Reap frees them
// later. It returns Conflict if a pending cut has a lower offset, since one floor cannot describe
// both. A retry succeeds after Reap has run.
func (t *Tx) cutTail(op string, v honeyant.VolumeID, i *record.Inode, from uint64) error {
	if i.Covered == 0 {
		t.unfloor(v, i)
		return nil
	}
	direct := cutDirectly
	if from == 0 {
		direct = swapAbove
	}
	m := t.fileMap(v, i)
	err := m.cut(op, from, ^uint64(0), direct)
	switch {
	case err == nil:
		if from == 0 {
			t.unfloor(v, i)
		}
		return m.close()
	case honeyant.KindOf(err) != honeyant.OutOfRange:
		return err
	case from == 0:
		t.swapData(v, i)
		return nil
	case i.FloorVersion != 0 && from > i.FloorOffset:
		return honeyant.E(op, honeyant.Conflict, record.InoString(i.Attr.Ino), fmt.Errorf("an earlier cut is still being freed"))
	}
	// Split an extent that straddles the offset now, so that all hidden extents begin at or after
	// the floor.
	for _, p := range m.overlapping(from, from+1, 1) {
		if p.Offset < from {
			m.cutOne(p, from, ^uint64(0))
		}
	}
	if err := m.close(); err != nil {
		return err
	}
	if i.FloorVersion == 0 {
		t.counts(v, func(c *record.Counts) { c.Queued++ })
	}
	i.FloorOffset, i.FloorVersion = from, i.Attr.Version
	q := record.Queued{Ino: i.Attr.Ino, From: from, Version: i.FloorVersion}
	t.store(record.DataKey(record.TabQueue, v, i.Data), q.Fields)
	return nil
}

// unfloor clears the pending cut of a file that has no extents left.
func (t *Tx) unfloor(v honeyant.VolumeID, i *record.Inode) {
	if i.FloorVersion == 0 {
		return
	}
	i.FloorOffset, i.FloorVersion = 0, 0
	t.del(record.DataKey(record.TabQueue, v, i.Data))
	t.counts(v, func(c *record.Counts) { c.Queued-- })
}

// swapData gives a file a new, empty data ID and queues the old one.
func (t *Tx) swapData(v honeyant.VolumeID, i *record.Inode) {
	if t.queueData(v, i) {
		i.Data = record.DataID(t.next(record.CounterInode))
	}
	i.Covered, i.Attr.Blocks = 0, 0
	i.FloorOffset, i.FloorVersion = 0, 0
}

// queueData queues all of an inode's extents for Reap, and reports whether it has any.
func (t *Tx) queueData(v honeyant.VolumeID, i *record.Inode) bool {
	if i.Covered == 0 {
		t.unfloor(v, i)
		return false
	}
	if i.FloorVersion == 0 {
		t.counts(v, func(c *record.Counts) { c.Queued++ })
	}
	q := record.Queued{Version: ^uint64(0)}
	t.store(record.DataKey(record.TabQueue, v, i.Data), q.Fields)
	return true
}

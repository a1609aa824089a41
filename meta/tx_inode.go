package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// MaxLinks bounds an inode's link count, and with it a directory's number of subdirectories.
const MaxLinks = 65000

// inode loads an inode by number. If there is none, it must have been deleted, so the error is
// Stale.
func (t *Tx) inode(op string, v honeyant.VolumeID, ino honeyant.Ino) (*record.Inode, error) {
	i := t.slot()
	if !t.loadInode(v, ino, i) {
		return nil, honeyant.E(op, honeyant.Stale, record.InoString(ino), t.err)
	}
	return i, nil
}

// directory loads an inode that must be a directory.
func (t *Tx) directory(op string, v honeyant.VolumeID, ino honeyant.Ino) (*record.Inode, error) {
	i, err := t.inode(op, v, ino)
	if err == nil && !i.Attr.IsDir() {
		return nil, honeyant.E(op, honeyant.NotDir, record.InoString(ino), nil)
	}
	return i, err
}

// liveDirectory loads a directory that is about to get an entry. It refuses a removed one.
func (t *Tx) liveDirectory(op string, v honeyant.VolumeID, ino honeyant.Ino) (*record.Inode, error) {
	i, err := t.directory(op, v, ino)
	if err == nil && i.Attr.Nlink == 0 {
		return nil, honeyant.E(op, honeyant.NotExist, record.InoString(ino), fmt.Errorf("the directory was removed"))
	}
	return i, err
}

// file loads an inode that must be a regular file.
func (t *Tx) file(op string, v honeyant.VolumeID, ino honeyant.Ino) (*record.Inode, error) {
	i, err := t.inode(op, v, ino)
	switch {
	case err != nil:
		return nil, err
	case i.Attr.IsDir():
		return nil, honeyant.E(op, honeyant.IsDir, record.InoString(ino), nil)
	case !i.Attr.IsFile():
		return nil, honeyant.E(op, honeyant.Invalid, record.InoString(ino), fmt.Errorf("not a regular file"))
	}
	return i, nil
}

// putInode stores an inode and charges its quota. Every change to an inode passes through here, so
// this is where snapshots are kept read-only: only the leader's own operations, which have no
// session, may change them.
func (t *Tx) putInode(v honeyant.VolumeID, i *record.Inode) {
	if i.Attr.Ino.InSnapshot() && (t.Session != 0 || t.Shadow || record.InView(i.Attr.Ino)) {
		t.fail(honeyant.E("meta.putInode", honeyant.ReadOnly, record.InoString(i.Attr.Ino), fmt.Errorf("it belongs to a snapshot")))
	}
	if i.Attr.Tree != 0 {
		trees{t, v}.guard(i)
	}
	if i.Attr.Quota != 0 {
		t.quotas(v).refund(i.Attr.Ino)
		t.quotas(v).charge(i, 1)
	}
	t.store(record.InoKey(record.TabInode, v, i.Attr.Ino), i.Fields)
	if t.Inodes != nil {
		t.inodes = append(t.inodes, *i)
	}
}

// changed updates ctime and the version after a change of attributes.
func (t *Tx) changed(i *record.Inode) {
	i.Attr.Ctime = t.Now
	i.Attr.Version++
}

// written updates the times and the version after a change of content. Mtime always changes, so
// that a client that compares it cannot miss the change (rule 16).
func (t *Tx) written(i *record.Inode) {
	i.Attr.Mtime = t.mtimeAfter(i.Attr.Mtime, t.Now)
	t.changed(i)
}

// writtenAt is like written for data that was written at an earlier time. The times that a program
// saw before the commit stay valid.
func (t *Tx) writtenAt(i *record.Inode, at honeyant.Time) {
	i.Attr.Mtime = t.mtimeAfter(i.Attr.Mtime, at)
	if i.Attr.Ctime.Before(i.Attr.Mtime) || dropsDate(t, i.Attr.Ctime, at) {
		i.Attr.Ctime = i.Attr.Mtime
	}
	i.Attr.Version++
}

// mtimeAfter returns the mtime after a write at a time.
func (t *Tx) mtimeAfter(old, at honeyant.Time) honeyant.Time {
	if dropsDate(t, old, at) {
		return at
	}
	return record.AdvanceMtime(old, at)
}

// dropsDate reports whether a write at a time replaces a date because it lies in the future. A
// shadow does not know the leader's level, and leaves that case to it.
func dropsDate(t *Tx, date, at honeyant.Time) bool {
	drops := t.Level >= feature.PresentMtime && record.MtimeInFuture(date, at, t.Now)
	if drops && t.Shadow {
		t.fail(shadow.ErrNotHeld)
	}
	return drops
}

// dirChanged updates a directory's times and version after a change to its entries (M8).
func (t *Tx) dirChanged(i *record.Inode) {
	i.Attr.Mtime = t.Now
	t.changed(i)
}

// unlinked updates an inode that lost a name. If no name is left, the inode is discarded at once if
// it is deletable. Otherwise it becomes an orphan until Reap deletes it (rule 22). d is its trash
// entry, or nil.
func (t *Tx) unlinked(v honeyant.VolumeID, i *record.Inode, d *record.Deleted) {
	t.loseName(i)
	if i.Attr.Nlink == 0 && t.deletable(v, i) {
		t.trash(v).discard(i, d)
		return
	}
	t.putNameless(v, i, d)
}

// replaced is like unlinked for an inode whose name a rename gave to another. It is never deleted
// at once, because a program may just have looked the name up and be about to open it (see
// freshOrphans).
func (t *Tx) replaced(v honeyant.VolumeID, i *record.Inode, d *record.Deleted) {
	t.loseName(i)
	t.putNameless(v, i, d)
	if i.Attr.Nlink == 0 {
		t.fresh = append(t.fresh, lease.OpenFile{Volume: v, Ino: i.Attr.Ino})
		if t.Level >= feature.QuotaCredit {
			t.leaving = quotaChange{v, i.Attr.Quota, i.Charge()}
		}
	}
}

func (t *Tx) loseName(i *record.Inode) {
	t.changed(i)
	if i.Attr.Nlink--; i.Attr.IsDir() {
		i.Attr.Nlink = 0
	}
}

// putNameless stores an inode that has lost a name. If that was the last, it becomes an orphan.
func (t *Tx) putNameless(v honeyant.VolumeID, i *record.Inode, d *record.Deleted) {
	if i.Attr.Nlink == 0 {
		t.orphan(v, i.Attr.Ino)
		if d != nil {
			t.store(record.InoKey(record.TabOrphan, v, i.Attr.Ino), d.Fields)
		}
	} else if d != nil {
		d.Link = true
		t.trash(v).add(i, d)
	}
	t.putInode(v, i)
}

// orphan lists an inode as having no name, until it is linked again or reaped.
func (t *Tx) orphan(v honeyant.VolumeID, ino honeyant.Ino) {
	t.put(record.InoKey(record.TabOrphan, v, ino), nil)
	t.counts(v, func(c *record.Counts) { c.Orphans++ })
}

// adopt removes an inode that gets a name from the list of orphans.
func (t *Tx) adopt(v honeyant.VolumeID, ino honeyant.Ino) {
	t.del(record.InoKey(record.TabOrphan, v, ino))
	t.counts(v, func(c *record.Counts) { c.Orphans-- })
}

// deletable reports whether an inode can be deleted at once: it is not open, and has no extended
// attributes, locks or policy of its own.
func (t *Tx) deletable(v honeyant.VolumeID, i *record.Inode) bool {
	if i.Marks != 0 || i.PolicyAt == i.Attr.Ino || t.isOpen(v, i.Attr.Ino) {
		return false
	}
	return !t.has(record.InoKey(record.TabLocks, v, i.Attr.Ino))
}

// deleteInode deletes an inode and its data. If there are many extents, they are queued for Reap.
// The caller must have removed the inode's other records.
func (t *Tx) deleteInode(v honeyant.VolumeID, i *record.Inode) {
	if i.Attr.IsFile() {
		m := t.fileMap(v, i)
		err := m.cut("meta.deleteInode", 0, ^uint64(0), swapAbove)
		switch {
		case honeyant.KindOf(err) == honeyant.OutOfRange && err != nil:
			t.queueData(v, i)
		default:
			t.fail(err)
			t.fail(m.close())
			t.unfloor(v, i)
		}
	}
	t.dropInode(v, i)
	t.usage(v, func(u *record.StatFS) { u.Inodes-- })
}

// dropInode removes the record of an inode.
func (t *Tx) dropInode(v honeyant.VolumeID, i *record.Inode) {
	if i.Attr.Tree != 0 {
		trees{t, v}.guard(i)
	}
	if i.Attr.Quota != 0 {
		t.quotas(v).refund(i.Attr.Ino)
	}
	if i.QuotaRoot && !t.Shadow {
		q := &quota{id: i.Attr.Quota}
		t.load(record.QuotaKey(v, q.id), q.Fields)
		q.Dir, q.Limit = 0, record.Amount{} // the quota may still count orphans and files linked elsewhere
		t.quotas(v).put(q)
	}
	t.del(record.InoKey(record.TabInode, v, i.Attr.Ino))
}

// killPriv clears the privileges that must not survive a modification: file capabilities and,
// unless keepSetID, setuid and the setgid of a group-executable file.
func (t *Tx) killPriv(v honeyant.VolumeID, i *record.Inode, keepSetID bool) {
	if i.Attr.IsDir() {
		return
	}
	if !keepSetID || t.Level < feature.SetID {
		i.Attr.Mode &^= honeyant.ModeSetuid
		if i.Attr.Mode&0o010 != 0 {
			i.Attr.Mode &^= honeyant.ModeSetgid
		}
	}
	if i.Marks&record.MarkCaps != 0 {
		t.xattrs(v).remove(i, record.XattrCaps)
	}
}

// opened records an open by the calling session. It is registered if the operation is accepted.
func (t *Tx) opened(v honeyant.VolumeID, ino honeyant.Ino) {
	t.opens = append(t.opens, lease.OpenFile{Volume: v, Ino: ino})
}

// accept registers what the operation has opened.
func (t *Tx) accept() {
	for _, f := range t.opens {
		if t.Opens != nil {
			t.Opens.Add(t.Session, f.Volume, f.Ino)
		}
	}
}

func (t *Tx) isOpen(v honeyant.VolumeID, ino honeyant.Ino) bool {
	return t.Opens != nil && t.Opens.IsOpen(v, ino) || t.spared != nil && t.spared.has(v, ino)
}

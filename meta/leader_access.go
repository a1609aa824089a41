package meta

import (
	"encoding/binary"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// leaseCall returns the call as the lease table sees it.
func (c *Call) leaseCall() *lease.Call {
	l := &c.leases
	l.Session, l.Stamp, l.Lease, l.Cover = c.Session, c.Stamp, c.Lease, c.Cover
	switch op := c.Op.(type) {
	case *Flush:
		l.Kind = lease.Flush
		if op.late() {
			l.Kind = lease.Proxy
		}
	case *Lock, *SwapLocks:
		l.Lease = false // it would say that the file has no lock
	case *Reap:
		l.Kind = lease.Reap
	case *OpenSession, *CloseSession:
		l.Kind = lease.Session
	case *ReplayLog:
		if l.Kind = lease.Session; len(op.Pass) > 0 {
			l.Kind, l.Session = lease.Proxy, c.actsFor
		}
	}
	return l
}

// access lists the inodes that the evaluation of op read, changed and opened.
func (ev *evaluated) access(op Op) lease.Access {
	a := lease.Access{Read: ev.tx.read.files, Created: ev.tx.born}
	if underLeases(op) {
		a.Read = ev.tx.needs
	}
	if ev.err != nil {
		return a
	}
	var changed fileList
	for _, ch := range ev.changes.Changes() {
		if op.Code() == CodeFlush && entersTrash(ch.Key) {
			continue
		}
		if f, ok := changed.note(ch.Key); ok && ch.Delete && ch.Key[0] == record.TabInode {
			a.Deleted = append(a.Deleted, f)
		}
	}
	a.Changed, a.Opened = changed.files, ev.tx.opens
	r, _ := ev.reply.(*LockReply)
	switch op := op.(type) {
	case *Make, *Link, *Unlink, *Rmdir, *Rename:
		a.Patch = ev.patch
	case *GetLock:
		if r.Unlocked {
			a.Read = append(slices.Clip(a.Read), lease.LocksOf(lease.OpenFile{Volume: op.Volume, Ino: op.Ino}))
		}
	case *Lock:
		if r.Granted {
			a.Changed = append(a.Changed, lease.LocksOf(lease.OpenFile{Volume: op.Volume, Ino: op.Ino}))
		}
	case *SwapLocks:
		if r.Granted && len(op.Locks) > 0 {
			a.Changed = append(a.Changed, lease.LocksOf(lease.OpenFile{Volume: op.Volume, Ino: op.Ino}))
		}
	}
	return a
}

// patch describes how the evaluation changed a directory. It returns nil if that is more than a few
// names and the attributes.
func (ev *evaluated) patch(dir lease.OpenFile) *lease.Patch {
	p := &lease.Patch{Dir: dir}
	for _, ch := range ev.changes.Changes() {
		if f, ok := new(fileList).note(ch.Key); !ok || f != dir {
			continue
		}
		var i record.Inode
		var d record.Dentry
		switch {
		case ch.Key[0] == record.TabInode && !ch.Delete && wire.Unmarshal(ch.Value, i.Fields) == nil:
			p.Attr = i.Attr
		case ch.Key[0] == record.TabDentry && (ch.Delete || wire.Unmarshal(ch.Value, d.Fields) == nil):
			_, name := record.SplitDentry(ch.Key)
			p.Names = append(p.Names, lease.PatchedName{Name: name, Ino: d.Ino, Type: d.Type})
		default:
			return nil
		}
	}
	if p.Attr.Nlink == 0 || len(p.Names) == 0 || len(p.Names) > lease.MaxPatchedNames {
		return nil
	}
	return p
}

// fileList is the set of inodes that a series of keys belongs to.
type fileList struct {
	files []lease.OpenFile
	seen  map[lease.OpenFile]struct{} // built once there are many
}

func (l *fileList) note(key []byte) (f lease.OpenFile, ok bool) {
	if len(key) < 13 || key[0] != record.TabInode && key[0] != record.TabDentry && key[0] != record.TabXattr {
		return f, false
	}
	f = fileOfKey(key)
	if l.seen == nil {
		for i := range l.files {
			if l.files[i] == f {
				return f, true
			}
		}
		if len(l.files) >= manyChanges {
			l.seen = make(map[lease.OpenFile]struct{}, 4*manyChanges)
			for _, f := range l.files {
				l.seen[f] = struct{}{}
			}
		}
	}
	if l.seen != nil {
		if _, ok := l.seen[f]; ok {
			return f, true
		}
		l.seen[f] = struct{}{}
	}
	l.files = append(l.files, f)
	return f, true
}

// fileOfKey returns the inode of a key that begins as record.InoKey does.
func fileOfKey(key []byte) lease.OpenFile {
	return lease.OpenFile{Volume: honeyant.VolumeID(binary.BigEndian.Uint32(key[1:])), Ino: honeyant.Ino(binary.BigEndian.Uint64(key[5:]))}
}

// leaderOpens is the OpenTable of one call at the leader.
type leaderOpens struct {
	leases *lease.Table
	stamp  uint64
}

func (o leaderOpens) IsOpen(v honeyant.VolumeID, ino honeyant.Ino) bool {
	return o.leases.IsOpen(lease.OpenFile{Volume: v, Ino: ino})
}

func (o leaderOpens) Add(s honeyant.SessionID, v honeyant.VolumeID, ino honeyant.Ino) {
	o.leases.Opens().Add(s, lease.OpenFile{Volume: v, Ino: ino}, o.stamp)
}

func (o leaderOpens) Remove(s honeyant.SessionID, v honeyant.VolumeID, ino honeyant.Ino) {
	o.leases.Opens().Remove(s, lease.OpenFile{Volume: v, Ino: ino}, o.stamp)
}

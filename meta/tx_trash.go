package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/feature"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// Only the leader knows about the trash. Instead of deleting an inode, it renumbers the inode and
// appends an entry to a log. For sessions, leases and quotas, the inode is deleted as usual.

// DefaultRetention is how long the trash keeps files unless a directory above says otherwise.
const DefaultRetention = 7 * 24 * time.Hour

// Limits on what the trash keeps, so that each operation on it stays small (M5).
const (
	maxTrashDepth      = 256
	maxLossDepth       = 4096 // how far the place of a deeper deletion is looked for
	maxTrashXattrs     = 128
	maxTrashXattrBytes = 128 << 10
)

// deletion returns the trash entry for a name that a program deletes, or nil if the trash will not
// keep it.
func (t *Tx) deletion(v honeyant.VolumeID, dir *Inode, name string, i *Inode) *record.Deleted {
	if t.Shadow || t.Session == 0 {
		return nil
	}
	var s record.Trash
	if !t.load(record.TrashKey(v), s.Fields) {
		return nil
	}
	at, keep, depth, unfit := "/"+name, i.Retention, 0, false
	var origin *record.Origin
	if t.Level >= feature.TrashOrigins {
		origin = t.origin(v, dir, i)
	}
	for up := range t.ancestors(v, dir) {
		if up.Attr.Ino != honeyant.RootIno {
			at = "/" + up.Name + at
		}
		keep = cmp.Or(keep, up.Retention)
		if depth++; depth > maxTrashDepth || len(at) > record.MaxTrashPath {
			for unfit = true; len(at) > record.MaxTrashPath; { // the loss is noted further up
				at = at[:strings.LastIndexByte(at, '/')]
			}
		}
		if keep < 0 || unfit && t.Level < feature.TrashIndex {
			return nil
		}
		if depth > maxLossDepth {
			at = "/" + name
			break
		}
		if origin == nil {
			continue
		}
		if record.Scratch(name) || record.Scratch(up.Name) {
			return nil
		}
		origin.Gates = origin.Gates.With(t.gate(v, up))
	}
	if origin != nil {
		origin.LimitGates()
	}
	d := &record.Deleted{Path: at, At: t.Now, Expires: t.Now.Sec + cmp.Or(keep, int64(DefaultRetention/time.Second)), Origin: origin}
	why := record.EarlyCount
	switch {
	case unfit:
		why = record.EarlyUnfit
	case t.Full:
		why = record.EarlyMetadata
	case s.Used.Files+s.Dirs < s.MaxFiles:
		return d
	}
	trashIndex{t, v}.bypass(i, d, why)
	return nil
}

// bypass notes, from level 4 on, that the trash should have kept a deletion.
func (x trashIndex) bypass(i *Inode, d *record.Deleted, why record.Early) {
	var s record.Trash
	if x.tx.Level >= feature.TrashIndex && x.tx.load(record.TrashKey(x.v), s.Fields) {
		d.Mode, d.UID = i.Attr.Mode, i.Attr.UID
		x.lose(&s, d, why)
		x.tx.store(record.TrashKey(x.v), s.Fields)
	}
}

// origin notes where an inode was, and the settings that end with it if it is a directory.
func (t *Tx) origin(v honeyant.VolumeID, dir, i *Inode) *record.Origin {
	o := &record.Origin{Parent: dir.Attr.Ino, ParentUID: dir.Attr.UID}
	if i.PolicyAt == i.Attr.Ino {
		raw, _ := t.get(record.InoKey(record.TabPolicy, v, i.Attr.Ino))
		o.Policy = string(raw)
	}
	var q record.Quota
	if i.QuotaRoot && t.load(record.QuotaKey(v, i.Attr.Quota), q.Fields) {
		o.Limit = q.Limit
	}
	return o
}

// gate reads a directory's permissions as ancestors reads its inode: on nobody's account.
func (t *Tx) gate(v honeyant.VolumeID, dir *Inode) acl.Gate {
	g := acl.Gate{UID: dir.Attr.UID, GID: dir.Attr.GID, Mode: dir.Attr.Mode}
	if dir.Marks&record.MarkAccessACL != 0 {
		raw, _, err := t.base.Get(record.XattrKey(v, dir.Attr.Ino, record.XattrAccess))
		g.ACL = string(raw)
		t.fail(err)
	}
	return g
}

// discard moves an inode without names to the trash as entry d, or deletes it if d is nil.
func (t *Tx) discard(v honeyant.VolumeID, i *Inode, d *record.Deleted) {
	if d == nil {
		t.deleteInode(v, i)
		return
	}
	kept := *i
	d.Inline = uint64(len(i.Target) + t.renumber(v, &kept, i.Attr.Ino.ForSnapshot()))
	if i.Attr.Size <= honeyant.InlineLimit {
		d.Inline += i.Covered
	} else {
		d.Bytes = i.Covered
	}
	kept.Attr.Nlink = 1
	t.store(record.InoKey(record.TabInode, v, kept.Attr.Ino), kept.Fields)
	t.logDeletion(v, i, d)
}

// entersTrash reports whether a key written by a session's change is an inode that discard
// renumbered. That needs no lease, because no session knows the new number. putInode refuses every
// other write to such a number.
func entersTrash(key []byte) bool {
	return key[0] == record.TabInode && honeyant.Ino(binary.BigEndian.Uint64(key[5:])).InSnapshot()
}

func (t *Tx) logDeletion(v honeyant.VolumeID, i *Inode, d *record.Deleted) {
	d.Ino, d.Mode, d.UID, d.Size = i.Attr.Ino, i.Attr.Mode, i.Attr.UID, i.Attr.Size
	d.Inline += uint64(len(d.Path))
	if d.Origin != nil {
		d.Origin.Mtime = i.Attr.Mtime
		d.Inline += uint64(d.Origin.Size())
	}
	var s record.Trash
	t.load(record.TrashKey(v), s.Fields)
	s.Last++
	s.Used.Add(d.Usage(), 1)
	t.store(record.DeletedKey(v, s.Last), d.Fields)
	t.store(record.TrashKey(v), s.Fields)
}

// renumber moves an inode with its data and extended attributes to another number, outside all
// quotas. It returns the size of the attributes. The caller stores the inode.
func (t *Tx) renumber(v honeyant.VolumeID, i *Inode, to honeyant.Ino) (xattrBytes int) {
	t.dropInode(v, i)
	list, xattrBytes, _ := t.movableXattrs(v, i)
	for _, x := range list {
		t.del(x.Key)
		t.put(record.XattrKey(v, to, string(x.Key[13:])), x.Value)
	}
	var cut record.Queued
	if i.FloorVersion != 0 && t.load(record.DataKey(record.TabQueue, v, i.Data), cut.Fields) {
		cut.Ino = to
		t.store(record.DataKey(record.TabQueue, v, i.Data), cut.Fields)
	}
	i.Attr.Ino, i.Attr.Quota, i.Attr.Tree, i.QuotaRoot, i.Staged = to, 0, 0, false, 0
	return xattrBytes
}

// movableXattrs lists an inode's extended attributes. ok is false if there are too many to move in
// one operation.
func (t *Tx) movableXattrs(v honeyant.VolumeID, i *Inode) (list []RawRecord, size int, ok bool) {
	if ok = true; i.Marks&record.MarkXattr == 0 {
		return nil, 0, ok
	}
	prefix := record.InoKey(record.TabXattr, v, i.Attr.Ino)
	t.scan(prefix, kv.PrefixEnd(prefix), func(k, value []byte) bool {
		list, size = append(list, RawRecord{Key: bytes.Clone(k), Value: bytes.Clone(value)}), size+len(k)+len(value)
		ok = len(list) <= maxTrashXattrs && size <= maxTrashXattrBytes
		return ok
	})
	return list, size, ok
}

// pendingDeletion returns the entry with which an orphan enters the trash, or nil.
func (t *Tx) pendingDeletion(v honeyant.VolumeID, i *Inode) *record.Deleted {
	raw, _ := t.get(record.InoKey(record.TabOrphan, v, i.Attr.Ino))
	if len(raw) == 0 {
		return nil
	}
	d := new(record.Deleted)
	t.fail(wire.Unmarshal(raw, d.Fields))
	if _, _, ok := t.movableXattrs(v, i); !ok {
		trashIndex{t, v}.bypass(i, d, record.EarlyUnfit)
		t.put(record.InoKey(record.TabOrphan, v, i.Attr.Ino), nil) // Reap deletes them in steps
		return nil
	}
	return d
}

// takeFromTrash removes a trash entry, and the directories under .trash that become empty. It
// returns the inode for the caller to delete or renumber, or nil if the entry is only a link.
func (t *Tx) takeFromTrash(op string, v honeyant.VolumeID, s *record.Trash, id uint64, d *record.Deleted) (*Inode, error) {
	t.del(record.DeletedKey(v, id))
	s.Used.Add(d.Usage(), -1)
	trashIndex{t, v}.remove(s, id, d)
	if d.Link {
		return nil, nil
	}
	for at, name := d.Dir, d.Name; at != 0; {
		dir, err := t.directory(op, v, at)
		if err != nil {
			return nil, err
		}
		t.del(record.DentryKey(v, at, name))
		if at != d.Dir {
			dir.Attr.Nlink--
		}
		// Size counts the entries. A scan would have to step over all the deleted ones.
		if dir.Attr.Size--; at == s.Dir || dir.Attr.Size > 0 {
			t.dirChanged(dir)
			t.putInode(v, dir)
			break
		}
		t.clearLocks(v, at)
		t.deleteInode(v, dir)
		s.Dirs--
		at, name = dir.Parent, dir.Name
	}
	t.clearLocks(v, d.Ino.ForSnapshot())
	return t.inode(op, v, d.Ino.ForSnapshot())
}

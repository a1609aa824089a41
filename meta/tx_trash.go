package meta

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// Only the leader knows about the trash. Instead of deleting an inode, it renumbers the inode and
// appends an entry to a log. For sessions, leases and quotas, the inode is deleted as usual.

// DefaultRetention is how long the trash keeps files unless a directory above says otherwise.
const DefaultRetention = 7 * 24 * time.Hour

// Limits on what the trash keeps, so that each operation on it stays small (M5).
const (
	maxLossDepth       = 4096 // how far the place of a deeper deletion is looked for
	maxTrashXattrs     = 128
	maxTrashXattrBytes = 128 << 10
)

// trashLog moves inodes into a volume's trash, and out of it.
type trashLog inVolume

func (t *Tx) trash(v honeyant.VolumeID) trashLog { return trashLog{t, v} }

// entryFor returns the trash entry for a name that a program deletes, or nil if the trash will not
// keep it.
func (x trashLog) entryFor(dir *record.Inode, name string, i *record.Inode) *record.Deleted {
	if x.tx.Shadow || x.tx.Session == 0 {
		return nil
	}
	var s record.Trash
	if !x.tx.load(record.TrashKey(x.v), s.Fields) {
		return nil
	}
	if was, ok := record.Expiring(name); ok {
		if name = was; was == "" {
			return nil
		}
	} else if was, ok := record.Expiring(dir.Name); ok && was == "" {
		if up := new(record.Inode); x.tx.peek(record.InoKey(record.TabInode, x.v, dir.Parent), up.Fields) {
			dir = up
		}
	}
	maxSize, maxDepth := record.TrashLimits(x.tx.Level)
	names := append(make([]string, 0, 16), name) // upwards
	size, keep, depth, unfit := 1+len(name), i.Retention, 0, false
	var origin *record.Origin
	if x.tx.Level >= feature.TrashOrigins {
		origin = x.origin(dir, i)
	}
	for up := range x.tx.ancestors(x.v, dir) {
		if up.Attr.Ino != honeyant.RootIno {
			names = append(names, up.Name)
			size += 1 + len(up.Name)
		}
		keep = cmp.Or(keep, up.Retention)
		depth++
		unfit = depth > maxDepth || size > maxSize
		if keep < 0 || unfit && x.tx.Level < feature.TrashIndex {
			return nil
		}
		if depth > maxLossDepth {
			names = names[:1]
			break
		}
		if origin == nil {
			continue
		}
		if record.Scratch(name) || record.Scratch(up.Name) {
			return nil
		}
		origin.Gates = origin.Gates.With(x.gate(up))
	}
	if origin != nil {
		origin.LimitGates()
	}
	d := &record.Deleted{Path: pathDown(names, min(size, maxSize)), At: x.tx.Now, Expires: x.tx.Now.Sec + cmp.Or(keep, int64(DefaultRetention/time.Second)), Origin: origin}
	why := record.EarlyCount
	switch {
	case unfit:
		why = record.EarlyUnfit
	case x.tx.Full:
		why = record.EarlyMetadata
	case s.Used.Files+s.Dirs < s.MaxFiles:
		return d
	}
	trashIndex(x).bypass(i, d, why)
	return nil
}

// pathDown joins names from the last one on, as far as they fit in size bytes. So the loss of a
// longer path is noted further up.
func pathDown(names []string, size int) string {
	var at strings.Builder
	at.Grow(size)
	for _, name := range slices.Backward(names) {
		if at.Len()+1+len(name) > size {
			break
		}
		at.WriteByte('/')
		at.WriteString(name)
	}
	return at.String()
}

// bypass notes, from level 4 on, that the trash should have kept a deletion.
func (x trashIndex) bypass(i *record.Inode, d *record.Deleted, why record.Early) {
	var s record.Trash
	if x.tx.Level >= feature.TrashIndex && x.tx.load(record.TrashKey(x.v), s.Fields) {
		d.Mode, d.UID = i.Attr.Mode, i.Attr.UID
		x.lose(&s, d, why)
		x.tx.store(record.TrashKey(x.v), s.Fields)
	}
}

// origin notes where an inode was, and the settings that end with it if it is a directory.
func (x trashLog) origin(dir, i *record.Inode) *record.Origin {
	o := &record.Origin{Parent: dir.Attr.Ino, ParentUID: dir.Attr.UID}
	if i.PolicyAt == i.Attr.Ino {
		raw, _ := x.tx.get(record.InoKey(record.TabPolicy, x.v, i.Attr.Ino))
		o.Policy = string(raw)
	}
	var q record.Quota
	if i.QuotaRoot && x.tx.load(record.QuotaKey(x.v, i.Attr.Quota), q.Fields) {
		o.Limit = q.Limit
	}
	return o
}

// gate reads a directory's permissions as ancestors reads its inode: on nobody's account.
func (x trashLog) gate(dir *record.Inode) acl.Gate {
	g := acl.Gate{UID: dir.Attr.UID, GID: dir.Attr.GID, Mode: dir.Attr.Mode}
	if dir.Marks&record.MarkAccessACL != 0 {
		raw, _, err := x.tx.base.Get(record.XattrKey(x.v, dir.Attr.Ino, record.XattrAccess))
		g.ACL = string(raw)
		x.tx.fail(err)
	}
	return g
}

// discard moves an inode without names to the trash as entry d, or deletes it if d is nil.
func (x trashLog) discard(i *record.Inode, d *record.Deleted) {
	if d == nil {
		x.tx.deleteInode(x.v, i)
		return
	}
	kept := *i
	d.Inline = uint64(len(i.Target) + x.renumber(&kept, i.Attr.Ino.ForSnapshot()))
	if i.Attr.Size <= honeyant.InlineLimit {
		d.Inline += i.Covered
	} else {
		d.Bytes = i.Covered
	}
	kept.Attr.Nlink = 1
	x.tx.store(record.InoKey(record.TabInode, x.v, kept.Attr.Ino), kept.Fields)
	x.add(i, d)
}

// entersTrash reports whether a key written by a session's change is an inode that discard
// renumbered. That needs no lease, because no session knows the new number. putInode refuses every
// other write to such a number.
func entersTrash(key []byte) bool {
	return key[0] == record.TabInode && honeyant.Ino(binary.BigEndian.Uint64(key[5:])).InSnapshot()
}

func (x trashLog) add(i *record.Inode, d *record.Deleted) {
	d.Ino, d.Mode, d.UID, d.Size = i.Attr.Ino, i.Attr.Mode, i.Attr.UID, i.Attr.Size
	d.Inline += uint64(len(d.Path))
	if d.Origin != nil {
		d.Origin.Mtime = i.Attr.Mtime
		d.Inline += uint64(d.Origin.Size())
	}
	var s record.Trash
	x.tx.load(record.TrashKey(x.v), s.Fields)
	s.Last++
	s.Used.Add(d.Usage(), 1)
	x.tx.store(record.DeletedKey(x.v, s.Last), d.Fields)
	x.tx.store(record.TrashKey(x.v), s.Fields)
}

// renumber moves an inode with its data and extended attributes to another number, outside all
// quotas. It returns the size of the attributes. The caller stores the inode.
func (x trashLog) renumber(i *record.Inode, to honeyant.Ino) (xattrBytes int) {
	x.tx.dropInode(x.v, i)
	list, xattrBytes, _ := x.tx.xattrs(x.v).movable(i)
	for _, attr := range list {
		x.tx.del(attr.Key)
		x.tx.put(record.XattrKey(x.v, to, string(attr.Key[13:])), attr.Value)
	}
	var cut record.Queued
	if i.FloorVersion != 0 && x.tx.load(record.DataKey(record.TabQueue, x.v, i.Data), cut.Fields) {
		cut.Ino = to
		x.tx.store(record.DataKey(record.TabQueue, x.v, i.Data), cut.Fields)
	}
	i.Attr.Ino, i.Attr.Quota, i.Attr.Tree, i.QuotaRoot, i.Staged = to, 0, 0, false, 0
	i.FirstIno = 0 // what comes back from the trash is a new file
	return xattrBytes
}

// pending returns the entry with which an orphan enters the trash, or nil.
func (x trashLog) pending(i *record.Inode) *record.Deleted {
	raw, _ := x.tx.get(record.InoKey(record.TabOrphan, x.v, i.Attr.Ino))
	if len(raw) == 0 {
		return nil
	}
	d := new(record.Deleted)
	x.tx.fail(wire.Unmarshal(raw, d.Fields))
	if _, _, ok := x.tx.xattrs(x.v).movable(i); !ok {
		trashIndex(x).bypass(i, d, record.EarlyUnfit)
		x.tx.put(record.InoKey(record.TabOrphan, x.v, i.Attr.Ino), nil) // Reap deletes them in steps
		return nil
	}
	return d
}

// take removes a trash entry, and the directories under .trash that become empty. It
// returns the inode for the caller to delete or renumber, or nil if the entry is only a link.
func (x trashLog) take(op string, s *record.Trash, id uint64, d *record.Deleted) (*record.Inode, error) {
	x.tx.del(record.DeletedKey(x.v, id))
	s.Used.Add(d.Usage(), -1)
	trashIndex(x).remove(s, id, d)
	if d.Link {
		return nil, nil
	}
	for at, name := d.Dir, d.Name; at != 0; {
		dir, err := x.tx.directory(op, x.v, at)
		if err != nil {
			return nil, err
		}
		x.tx.del(record.DentryKey(x.v, at, name))
		if at != d.Dir {
			dir.Attr.Nlink--
		}
		// Size counts the entries. A scan would have to step over all the deleted ones.
		if dir.Attr.Size--; at == s.Dir || dir.Attr.Size > 0 {
			x.tx.dirChanged(dir)
			x.tx.putInode(x.v, dir)
			break
		}
		x.tx.locks(x.v).clear(at)
		x.tx.deleteInode(x.v, dir)
		s.Dirs--
		at, name = dir.Parent, dir.Name
	}
	x.tx.locks(x.v).clear(d.Ino.ForSnapshot())
	return x.tx.inode(op, x.v, d.Ino.ForSnapshot())
}

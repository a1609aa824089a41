// Package check verifies that the metadata is consistent. It compares link counts with names, and
// extents with sizes and chunks. It also checks reference counts, usage, orphans, queued data and
// locks.
package check

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// Fault is an inconsistency in the metadata.
type Fault struct {
	Volume honeyant.VolumeID
	Object string // inode, chunk or key
	Text   string
}

// String returns the fault as one line.
func (f Fault) String() string { return fmt.Sprintf("volume %d: %s: %s", f.Volume, f.Object, f.Text) }

// Run lists the faults of db, which must not change meanwhile. items limits how many inodes and
// chunks it keeps in memory, at about 200 bytes each. If there are more, it makes several passes.
// An error means that db could not be read.
func Run(ctx context.Context, db kv.Reader, items int) ([]Fault, error) {
	var all []Fault
	r := &reader{Reader: db}
	var volumes []honeyant.VolumeID
	r.scan([]byte{record.TabVolume}, []byte{record.TabVolume + 1}, func(k, _ []byte) bool {
		volumes = append(volumes, honeyant.VolumeID(binary.BigEndian.Uint32(k[1:])))
		return true
	})
	for _, v := range volumes {
		faults, err := checkVolume(ctx, r, v, uint64(max(items, 1)))
		if err != nil {
			return nil, err
		}
		all = append(all, faults...)
	}
	return all, r.err
}

// maxFaults bounds the faults listed for one volume, in case all its metadata is damaged.
const maxFaults = 10_000

// checkVolume splits the volume's inodes and chunks into shares that fit in memory, and makes one
// pass per share.
func checkVolume(ctx context.Context, db *reader, v honeyant.VolumeID, items uint64) ([]Fault, error) {
	c := checker{ctx: ctx, db: db, v: v, quotas: map[honeyant.QuotaID]record.Charge{}}
	held := uint64(0)
	for _, table := range []byte{record.TabInode, record.TabChunk} {
		c.table(table, 0, func([]byte, []byte) { held++ })
	}
	c.shares, c.settled = held/items+1, c.policiesSettled()
	c.checkTrees()
	for c.share = range c.shares {
		c.inodes, c.data, c.chunks = map[honeyant.Ino]*checkedInode{}, map[record.DataID]*checkedData{}, map[honeyant.ChunkID]*checkedChunk{}
		c.run()
		if ctx.Err() != nil {
			return nil, honeyant.E("meta.Check", honeyant.Interrupted, "", context.Cause(ctx))
		}
	}
	c.compareUsage()
	c.compareQuotas()
	c.checkViews()
	return c.faults, nil
}

// A checker checks one share of a volume at a time. An inode, data ID or chunk belongs to the share
// given by its number modulo shares. A reference between two of them is checked from both ends,
// each in its own share.
type checker struct {
	ctx           context.Context
	db            *reader
	v             honeyant.VolumeID
	share, shares uint64
	faults        []Fault
	usage         record.Usage                       // counted over all shares
	quotas        map[honeyant.QuotaID]record.Charge // likewise
	savedExtents  int                                // found, but not matched with a saved value

	settled    bool                     // names and extents must have their policies
	marked     map[honeyant.TreeID]bool // all entries must name the tree
	lastDir    record.Inode
	lastChunk  honeyant.ChunkID
	lastPolicy honeyant.Ino // its PolicyAt

	inodes map[honeyant.Ino]*checkedInode
	data   map[record.DataID]*checkedData
	chunks map[honeyant.ChunkID]*checkedChunk
}

type checkedInode struct {
	mode, nlink  uint32
	names, dirs  uint32 // names found for it, and subdirectories found in it
	parent       honeyant.Ino
	marks, found record.Marks
	orphan       bool
	unnamed      bool // in the trash, without a name under .trash
	policyAt     honeyant.Ino
	tree         honeyant.TreeID
	tags         record.Tags // its recorded tags, minus those found on names
}

// checkedData is a data ID. It belongs to a file, or is queued to be freed.
type checkedData struct {
	owner              honeyant.Ino // 0: none
	size, covered, sum uint64       // the owner's Size and Covered; the bytes found in extents
	floor, floorBefore uint64
	queue              record.Queued
	queued             bool
	policies           []honeyant.Ino // of the owner
}

type checkedChunk struct {
	count, refs uint64
	length      uint32
	dead        bool
	sparse      bool        // has the sparse mark
	unused      int64       // from the record
	used        int64       // counted
	tags        record.Tags // its recorded tags, minus those found on extents
	tagged      uint64      // likewise
}

func (c *checker) ownsInode(ino honeyant.Ino) bool { return uint64(ino)%c.shares == c.share }
func (c *checker) ownsData(d record.DataID) bool   { return uint64(d)%c.shares == c.share }

// ownsChunk assigns shares by the counter at the end of the chunk ID.
func (c *checker) ownsChunk(id honeyant.ChunkID) bool {
	return binary.BigEndian.Uint64(id[8:])%c.shares == c.share
}

func (c *checker) run() {
	c.scanInodes()
	c.scanNames()
	c.scanXattrs()
	c.scanOrphans()
	c.scanTrash()
	c.scanQueue()
	c.scanChunks()
	c.scanExtents()
	c.scanLocks()
	c.compareInodes()
	c.compareData()
	c.compareChunks()
}

func (c *checker) fault(object, format string, args ...any) {
	if len(c.faults) < maxFaults {
		c.faults = append(c.faults, Fault{Volume: c.v, Object: object, Text: fmt.Sprintf(format, args...)})
	}
}

// table calls fn for each record in one of the volume's tables. rest is the key without table and
// volume, and has at least least bytes.
func (c *checker) table(table byte, least int, fn func(rest, value []byte)) {
	c.db.scan(record.VolumeKey(table, c.v, 0), kv.PrefixEnd(record.VolumeKey(table, c.v, 0)), func(k, value []byte) bool {
		switch {
		case len(k) >= 5+least:
			fn(k[5:], value)
		case c.share == 0:
			c.fault(record.KeyString(k), "short key")
		}
		return c.ctx.Err() == nil
	})
}

func (c *checker) decode(object string, value []byte, fields func(*wire.Codec)) bool {
	err := wire.Unmarshal(value, fields)
	if err != nil {
		c.fault(object, "%v", err)
	}
	return err == nil
}

func (c *checker) scanInodes() {
	c.table(record.TabInode, 8, func(rest, value []byte) {
		ino := honeyant.Ino(binary.BigEndian.Uint64(rest))
		var i record.Inode
		if err := wire.Unmarshal(value, i.Fields); err != nil {
			if c.ownsInode(ino) {
				c.fault(record.InoString(ino), "%v", err)
			}
			return
		}
		if i.Attr.IsFile() && i.Data != 0 && c.ownsData(i.Data) {
			if other, ok := c.data[i.Data]; ok {
				c.fault(record.InoString(ino), "shares data ID %d with %s", i.Data, record.InoString(other.owner))
			}
			c.data[i.Data] = &checkedData{owner: ino, size: i.Attr.Size, covered: i.Covered, floor: i.FloorVersion, floorBefore: i.FloorOffset, policies: i.Policies()}
		}
		if c.ownsInode(ino) {
			c.inode(ino, &i)
		}
	})
}

// inode checks one inode's record, and keeps the fields needed for later comparisons.
func (c *checker) inode(ino honeyant.Ino, i *record.Inode) {
	if i.Attr.Ino != ino {
		c.fault(record.InoString(ino), "the record says inode %d", i.Attr.Ino)
	}
	c.inodes[ino] = &checkedInode{mode: i.Attr.Mode, nlink: i.Attr.Nlink, parent: i.Parent, marks: i.Marks, policyAt: i.PolicyAt, tree: i.Attr.Tree, tags: i.Names}
	c.usage.StatFS.Inodes++
	c.countQuota(i)
	if i.Attr.Blocks != (i.Covered+511)/512 {
		c.fault(record.InoString(ino), "%d blocks for %d bytes", i.Attr.Blocks, i.Covered)
	}
	switch {
	case i.Attr.IsFile() && i.Data == 0:
		c.fault(record.InoString(ino), "a file without a data ID")
	case !i.Attr.IsFile() && (i.Covered != 0 || i.FloorVersion != 0):
		c.fault(record.InoString(ino), "has data, but is no file")
	}
	if i.Attr.IsDir() && i.Attr.Nlink > 1 && ino != honeyant.RootIno {
		var d record.Dentry
		if !c.db.load(record.DentryKey(c.v, i.Parent, i.Name), d.Fields) || d.Ino != ino {
			c.fault(record.InoString(ino), "its name %q in %s does not lead here", i.Name, record.InoString(i.Parent))
		}
	}
}

func (c *checker) scanNames() {
	c.table(record.TabDentry, 16, func(rest, value []byte) {
		parent := honeyant.Ino(binary.BigEndian.Uint64(rest))
		hash, name := binary.BigEndian.Uint64(rest[8:]), string(rest[16:])
		object := func() string { return fmt.Sprintf("entry %q of %s", name, record.InoString(parent)) }
		var d record.Dentry
		err := wire.Unmarshal(value, d.Fields)
		if c.ownsInode(parent) {
			if err != nil {
				c.fault(object(), "%v", err)
			}
			if record.CheckName("", name) != nil || record.NameHash(name) != hash {
				c.fault(object(), "bad name or hash %x", hash)
			}
			p := c.inodes[parent]
			if p == nil || p.mode&honeyant.ModeType != honeyant.ModeDir || p.nlink == 0 {
				c.fault(object(), "the parent is no directory in use")
			}
			if p != nil && err == nil && d.Type == honeyant.ModeDir {
				p.dirs++
			}
		}
		if err != nil || !c.ownsInode(d.Ino) || c.isViewRoot(d.Ino) {
			return
		}
		n := c.inodes[d.Ino]
		if n == nil {
			c.fault(object(), "%s is missing", record.InoString(d.Ino))
			return
		}
		n.names++
		n.tags = n.tags.Plus(d.Tag, -1)
		c.namePolicy(object, parent, &d, n)
		c.nameTree(object, parent, &d, n)
		if d.Type != n.mode&honeyant.ModeType {
			c.fault(object(), "type %o, but %s has %o", d.Type, record.InoString(d.Ino), n.mode)
		}
		if d.Type == honeyant.ModeDir && n.parent != parent {
			c.fault(object(), "%s says that its parent is %s", record.InoString(d.Ino), record.InoString(n.parent))
		}
	})
}

func (c *checker) scanXattrs() {
	c.table(record.TabXattr, 9, func(rest, value []byte) {
		ino, name := honeyant.Ino(binary.BigEndian.Uint64(rest)), string(rest[8:])
		if !c.ownsInode(ino) {
			return
		}
		n := c.inodes[ino]
		if n == nil {
			c.fault(record.InoString(ino), "is missing, but has attribute %q", name)
			return
		}
		n.found |= record.MarkXattr | record.XattrMark(name)
		if name != record.XattrAccess && name != record.XattrDefault {
			return
		}
		list, err := acl.Parse(value)
		if err != nil || list == nil {
			c.fault(record.InoString(ino), "%s: %v", name, err)
			return
		}
		if bits, all := list.Mode(); name == record.XattrAccess && (all || bits != n.mode&0o777) {
			c.fault(record.InoString(ino), "the ACL says mode %o, the inode %o", bits, n.mode&0o777)
		}
	})
}

func (c *checker) scanOrphans() {
	c.table(record.TabOrphan, 8, func(rest, _ []byte) {
		ino := honeyant.Ino(binary.BigEndian.Uint64(rest))
		if !c.ownsInode(ino) {
			return
		}
		c.usage.Counts.Orphans++
		if n := c.inodes[ino]; n == nil {
			c.fault(record.InoString(ino), "is an orphan, but missing")
		} else {
			n.orphan = true
		}
	})
}

func (c *checker) scanLocks() {
	held := map[string]bool{}
	c.table(record.TabLocks, 8, func(rest, value []byte) {
		ino := honeyant.Ino(binary.BigEndian.Uint64(rest))
		if !c.ownsInode(ino) {
			return
		}
		var l filelock.List
		if !c.decode(record.InoString(ino), value, record.LockFields(&l)) {
			return
		}
		if c.inodes[ino] == nil && !record.InView(ino) || len(l) == 0 {
			c.fault(record.InoString(ino), "is missing, but has %d locks", len(l))
		}
		for n := range l {
			if !l[n].IsOrphan() {
				held[string(record.HeldKey(l[n].Session, c.v, ino))] = true
			}
			for m := range n {
				if l[n].Same(&l[m]) && l[n].Overlaps(&l[m]) || !l[n].Same(&l[m]) && l[n].Kind == l[m].Kind && l[n].Overlaps(&l[m]) && (l[n].Write || l[m].Write) {
					c.fault(record.InoString(ino), "locks %+v and %+v", l[n], l[m])
				}
			}
		}
	})
	for k := range held {
		if _, ok := c.db.get([]byte(k)); !ok {
			c.fault(record.KeyString([]byte(k)), "locks are held, but the session does not list them")
		}
	}
	c.db.scan([]byte{record.TabHeld}, []byte{record.TabHeld + 1}, func(k, _ []byte) bool {
		if len(k) == 21 && honeyant.VolumeID(binary.BigEndian.Uint32(k[9:])) == c.v &&
			c.ownsInode(honeyant.Ino(binary.BigEndian.Uint64(k[13:]))) && !held[string(k)] {
			c.fault(record.KeyString(k), "the session lists locks, but holds none")
		}
		return true
	})
}

package fsck

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/record"
)

// checkedInode is an inode number, with its record if it has a sound one.
type checkedInode struct {
	ino          honeyant.Ino
	exists       bool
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

// checkInodes compares each inode with all that names it, and refers files to their data.
func (c *checker) checkInodes() {
	var (
		n    checkedInode
		i    record.Inode
		r    inodeRef
		root bool
	)
	held := map[string]bool{}
	join(func(at id) { n = checkedInode{ino: honeyant.Ino(at.hi)} },
		func() {
			if n.exists {
				c.compareInode(&n)
				root = root || n.ino == honeyant.RootIno && n.mode&honeyant.ModeType == honeyant.ModeDir && n.parent == honeyant.RootIno
			}
		},
		c.records(record.TabInode, numberBytes, 8, func(_, value []byte) {
			c.step()
			i = record.Inode{}
			if err := wire.Unmarshal(value, i.Fields); err != nil {
				c.fault(record.InoString(n.ino), "%v", err)
				return
			}
			c.inode(&n, &i)
		}),
		c.references(&c.toInodes, r.fields, func() {
			switch r.kind {
			case refName:
				c.name(&n, &r)
			case refDirs:
				n.dirs = uint32(r.n)
			default:
				c.trashed(&n, &r)
			}
		}),
		c.records(record.TabXattr, numberBytes, 9, func(rest, value []byte) { c.xattr(&n, string(rest[8:]), value) }),
		c.records(record.TabOrphan, numberBytes, 8, func(_, _ []byte) {
			c.usage.Counts.Orphans++
			if n.orphan = true; !n.exists {
				c.fault(record.InoString(n.ino), "is an orphan, but missing")
			}
		}),
		c.records(record.TabLocks, numberBytes, 8, func(_, value []byte) { c.locks(&n, value, held) }),
	)
	c.compareHeld(held)
	if !root {
		c.fault(record.InoString(honeyant.RootIno), "the root is missing or damaged")
	}
}

// inode checks one inode's record, and keeps the fields needed for later comparisons.
func (c *checker) inode(n *checkedInode, i *record.Inode) {
	ino := n.ino
	if i.Attr.Ino != ino {
		c.fault(record.InoString(ino), "the record says inode %d", i.Attr.Ino)
	}
	*n = checkedInode{ino: ino, exists: true, mode: i.Attr.Mode, nlink: i.Attr.Nlink, parent: i.Parent, marks: i.Marks,
		policyAt: i.PolicyAt, tree: i.Attr.Tree, tags: i.Names}
	c.usage.StatFS.Inodes++
	c.countQuota(i)
	if i.Attr.Blocks != (i.Covered+511)/512 {
		c.fault(record.InoString(ino), "%d blocks for %d bytes", i.Attr.Blocks, i.Covered)
	}
	switch {
	case i.Attr.IsFile() && i.Data == 0:
		c.fault(record.InoString(ino), "a file without a data ID")
	case i.Attr.IsFile():
		o := dataOwner{ino, i.Attr.Size, i.Covered, i.FloorVersion, i.FloorOffset, filePolicies{i.PolicyAt, i.Names}}
		c.toData.add(id{hi: uint64(i.Data)}, o.fields)
	case i.Covered != 0 || i.FloorVersion != 0:
		c.fault(record.InoString(ino), "has data, but is no file")
	}
	if i.Attr.IsDir() && i.Attr.Nlink > 1 && ino != honeyant.RootIno {
		var d record.Dentry
		if !c.db.load(record.DentryKey(c.v, i.Parent, i.Name), d.Fields) || d.Ino != ino {
			c.fault(record.InoString(ino), "its name %q in %s does not lead here", i.Name, record.InoString(i.Parent))
		}
	}
}

func (c *checker) xattr(n *checkedInode, name string, value []byte) {
	if !n.exists {
		c.fault(record.InoString(n.ino), "is missing, but has attribute %q", name)
		return
	}
	n.found |= record.MarkXattr | record.XattrMark(name)
	if name != record.XattrAccess && name != record.XattrDefault {
		return
	}
	list, err := acl.Parse(value)
	if err != nil || list == nil {
		c.fault(record.InoString(n.ino), "%s: %v", name, err)
		return
	}
	if bits, all := list.Mode(); name == record.XattrAccess && (all || bits != n.mode&0o777) {
		c.fault(record.InoString(n.ino), "the ACL says mode %o, the inode %o", bits, n.mode&0o777)
	}
}

// locks checks an inode's locks, and notes in held the keys by which sessions must list them.
func (c *checker) locks(i *checkedInode, value []byte, held map[string]bool) {
	ino := i.ino
	var l filelock.List
	if !c.decode(record.InoString(ino), value, record.LockFields(&l)) {
		return
	}
	if !i.exists && !record.InView(ino) || len(l) == 0 {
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
}

func (c *checker) compareHeld(held map[string]bool) {
	c.db.scan([]byte{record.TabHeld}, []byte{record.TabHeld + 1}, func(k, _ []byte) bool {
		if len(k) == 21 && honeyant.VolumeID(binary.BigEndian.Uint32(k[9:])) == c.v && !held[string(k)] {
			c.fault(record.KeyString(k), "the session lists locks, but holds none")
		}
		delete(held, string(k))
		return true
	})
	for k := range held {
		c.fault(record.KeyString([]byte(k)), "locks are held, but the session does not list them")
	}
}

func (c *checker) compareInode(n *checkedInode) {
	fault := func(format string, args ...any) { c.fault(record.InoString(n.ino), format, args...) }
	isDir := n.mode&honeyant.ModeType == honeyant.ModeDir
	want := n.names
	if isDir {
		want = n.dirs + 2
		if n.names == 0 && n.ino != honeyant.RootIno {
			want = n.dirs
		}
		if n.names > 1 || n.ino == honeyant.RootIno && n.names > 0 {
			fault("a directory with %d names", n.names)
		}
	}
	if n.unnamed {
		want++
	}
	if n.nlink != want {
		fault("link count %d, should be %d", n.nlink, want)
	}
	if n.orphan != (n.nlink == 0) {
		fault("link count %d, listed as an orphan: %v", n.nlink, n.orphan)
	}
	if n.tags != "" {
		fault("miscounts its names under the policies %v", n.tags.Policies())
	}
	if n.marks != n.found {
		fault("marks %b, should be %b", n.marks, n.found)
	}
	if isDir && n.nlink > 0 && !n.unnamed {
		c.reachesRoot(n.ino, n)
	}
}

// reachesRoot detects cycles of directories. It climbs only until it meets a lower inode number. If
// every directory can do that, all reach the root, which has the lowest. In a cycle, the directory
// with the lowest number comes back to itself.
func (c *checker) reachesRoot(ino honeyant.Ino, n *checkedInode) {
	at := n.parent
	for range 1 << 16 {
		if at < ino || ino == honeyant.RootIno {
			return
		}
		var up record.Inode
		if at == ino || !c.db.load(record.InoKey(record.TabInode, c.v, at), up.Fields) {
			break
		}
		at = up.Parent
	}
	c.fault(record.InoString(ino), "its parents do not lead to the root")
}

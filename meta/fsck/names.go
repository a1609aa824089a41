package fsck

import (
	"encoding/binary"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// inodeRef is what another record says about an inode.
type inodeRef struct {
	kind uint8
	n    uint64 // see the kinds

	// Of names:
	parent   honeyant.Ino
	mode     uint32 // the type
	tag      record.Tags
	inDir    bool // the parent exists, and has these:
	policyAt honeyant.Ino
	tree     honeyant.TreeID
}

const (
	refName    = iota // n is its hash
	refDirs           // n subdirectories lie in it
	refTrash          // n is the entry
	refUnnamed        // likewise, without a name under .trash
)

func (r *inodeRef) fields(c *wire.Codec) {
	wire.Uint(c, &r.kind)
	wire.Uint(c, &r.n)
	if r.kind == refName {
		wire.Uint(c, &r.parent)
		wire.Uint(c, &r.mode)
		r.tag.Fields(c)
		c.Bool(&r.inDir)
		wire.Uint(c, &r.policyAt)
		wire.Uint(c, &r.tree)
	}
}

func (c *checker) refer(ino honeyant.Ino, r inodeRef) { c.toInodes.add(id{hi: uint64(ino)}, r.fields) }

func entryString(parent honeyant.Ino, name string) string {
	return fmt.Sprintf("entry %q of %s", name, record.InoString(parent))
}

// scanNames checks each entry against its directory, and refers it to its inode.
func (c *checker) scanNames() {
	var (
		parent       honeyant.Ino
		dir          record.Inode
		begun, inDir bool
		dirs         uint64
		d            record.Dentry
	)
	leave := func() {
		if dirs > 0 {
			c.refer(parent, inodeRef{kind: refDirs, n: dirs})
		}
	}
	c.table(record.TabDentry, 16, func(rest, value []byte) {
		c.step()
		if at := honeyant.Ino(binary.BigEndian.Uint64(rest)); at != parent || !begun {
			leave()
			parent, dir, dirs, begun = at, record.Inode{}, 0, true
			inDir = c.db.load(record.InoKey(record.TabInode, c.v, at), dir.Fields)
		}
		hash, name := binary.BigEndian.Uint64(rest[8:]), string(rest[16:])
		d = record.Dentry{}
		err := wire.Unmarshal(value, d.Fields)
		if err != nil {
			c.fault(entryString(parent, name), "%v", err)
		}
		if record.CheckName("", name) != nil || record.NameHash(name) != hash {
			c.fault(entryString(parent, name), "bad name or hash %x", hash)
		}
		if !inDir || !dir.Attr.IsDir() || dir.Attr.Nlink == 0 {
			c.fault(entryString(parent, name), "the parent is no directory in use")
		}
		if err == nil && d.Type == honeyant.ModeDir {
			dirs++
		}
		if err == nil && !c.isViewRoot(d.Ino) {
			c.refer(d.Ino, inodeRef{refName, hash, parent, d.Type, d.Tag, inDir, dir.PolicyAt, dir.Attr.Tree})
		}
	})
	leave()
}

// nameFault reports a fault of a name. A reference has only the hash, so it looks the name up.
func (c *checker) nameFault(ino honeyant.Ino, r *inodeRef, format string, args ...any) {
	if len(c.faults) >= maxFaults {
		return
	}
	name, from := "", record.DentryFrom(c.v, r.parent, r.n)
	c.db.scan(from, kv.PrefixEnd(from), func(k, value []byte) bool {
		var d record.Dentry
		_, name = record.SplitDentry(k)
		return wire.Unmarshal(value, d.Fields) != nil || d.Ino != ino
	})
	c.fault(entryString(r.parent, name), format, args...)
}

// name checks an entry against its inode.
func (c *checker) name(n *checkedInode, r *inodeRef) {
	if !n.exists {
		c.nameFault(n.ino, r, "%s is missing", record.InoString(n.ino))
		return
	}
	n.names++
	n.tags = n.tags.Plus(r.tag, -1)
	if r.inDir && !n.ino.InSnapshot() {
		c.namePolicy(n, r)
		c.nameTree(n, r)
	}
	if r.mode != n.mode&honeyant.ModeType {
		c.nameFault(n.ino, r, "type %o, but %s has %o", r.mode, record.InoString(n.ino), n.mode)
	}
	if r.mode == honeyant.ModeDir && n.parent != r.parent {
		c.nameFault(n.ino, r, "%s says that its parent is %s", record.InoString(n.ino), record.InoString(n.parent))
	}
}

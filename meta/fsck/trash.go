package fsck

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"

	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// scanTrash checks the trash entries against their inodes, their names and the recorded total.
func (c *checker) scanTrash() {
	var said record.Trash
	var counted record.TrashUsage
	var index indexSum
	c.db.load(record.TrashKey(c.v), said.Fields)
	c.begin("checking the trash", said.Used.Files)
	c.table(record.TabDeleted, 8, func(rest, value []byte) {
		c.step()
		id := binary.BigEndian.Uint64(rest)
		object := fmt.Sprintf("trash entry %d", id)
		var d record.Deleted
		if !c.decode(object, value, d.Fields) {
			return
		}
		if counted.Add(d.Usage(), 1); id <= said.Index.Last {
			index.expect(id, &d)
		}
		if d.Link {
			return
		}
		ino, ref := d.Ino.ForSnapshot(), inodeRef{kind: refTrash, n: id}
		var e record.Dentry
		switch {
		case id > said.Last:
			c.fault(object, "its ID was never given out")
		case d.Dir == 0:
			ref.kind = refUnnamed
		case !c.db.load(record.DentryKey(c.v, d.Dir, d.Name), e.Fields) || e.Ino != ino:
			c.fault(object, "its name %q in %s does not lead to it", d.Name, record.InoString(d.Dir))
		}
		c.refer(ino, ref)
	})
	if said.Used != counted {
		c.fault("trash", "says %+v, counted %+v", said.Used, counted)
	}
	c.compareIndex(said.Index, &index)
}

// indexSum sums up what the trash's index must hold, so that no key has to be looked up.
type indexSum struct {
	record.TrashIndex
	keys uint64 // the sum of their hashes
}

var indexSeed = maphash.MakeSeed()

func (s *indexSum) expect(id uint64, d *record.Deleted) {
	s.Add(d, 1)
	s.keys += maphash.String(indexSeed, string(record.TrashByPath)+record.Numbered(d.Path, id))
	s.keys += maphash.String(indexSeed, string(record.TrashByExpiry)+record.Number(d.Expires)+record.Number(id))
}

func (c *checker) compareIndex(said record.TrashIndex, want *indexSum) {
	found := uint64(0)
	for _, kind := range []byte{record.TrashByPath, record.TrashByExpiry} {
		first := record.TrashIndexKey(c.v, kind, "")
		c.db.fail(record.ScanTrashIndex(c.db.Reader, first, kv.PrefixEnd(first), func(k, _ []byte) bool {
			found += maphash.Bytes(indexSeed, k[record.TrashIndexHead-1:])
			return !c.stopped()
		}))
	}
	if found != want.keys || said.Size != want.Size || said.Carried != want.Carried {
		c.fault("trash", "its index differs from its entries")
	}
}

// trashed checks that an entry of the trash has its inode.
func (c *checker) trashed(n *checkedInode, r *inodeRef) {
	if n.unnamed = n.unnamed || r.kind == refUnnamed; !n.exists {
		c.fault(fmt.Sprintf("trash entry %d", r.n), "%s is missing", record.InoString(n.ino))
	}
}

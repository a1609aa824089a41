package fsck

import (
	"encoding/binary"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// checkTrees checks that each tree has its top directory, and notes those that are wholly marked.
func (c *checker) checkTrees() {
	c.marked = map[honeyant.TreeID]bool{}
	c.table(record.TabTree, 4, func(rest, value []byte) {
		id := honeyant.TreeID(binary.BigEndian.Uint32(rest))
		var t record.Tree
		var top record.Inode
		if !c.decode(fmt.Sprintf("tree %d", id), value, t.Fields) {
			return
		}
		if !c.db.load(record.InoKey(record.TabInode, c.v, t.Dir), top.Fields) || top.Attr.Tree != id || top.Attr.Nlink == 0 {
			c.fault(fmt.Sprintf("tree %d", id), "its top, %s, is missing or belongs elsewhere", record.InoString(t.Dir))
		}
		c.marked[id] = !t.Marking
	})
}

// nameTree checks that an entry in a tree with an owner belongs to that tree.
func (c *checker) nameTree(n *checkedInode, r *inodeRef) {
	if c.marked[r.tree] && n.tree != r.tree {
		c.nameFault(n.ino, r, "is not protected by the owner of its directory; run `honeyant owner rm` there, and take it again")
	}
}

package metacache

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	keys "github.com/honeyant/honeyant/meta/record"
)

// listable reports whether a list without that name proves that the attribute is absent. A bad name
// gets another error, and the leader lists no snapshot's description.
func listable(name string) bool {
	return name != keys.XattrSnapshot && meta.CheckXattrName("", name) == nil
}

// withXattrs extends a listing with attributes by the extended ones. Programs such as ls -l and the
// S3 gateway ask for them next, entry by entry.
func withXattrs(op meta.Op) meta.Op {
	list, ok := op.(*meta.ReadDir)
	if !ok || !list.Plus {
		return op
	}
	with := *list
	with.Xattrs = true
	return &with
}

// setXattrs caches all extended attributes of an inode, if there are any. It returns their cost.
func (k *cachedInode) setXattrs(all []meta.Xattr) (cost int) {
	if len(all) == 0 || k.allNames {
		return 0
	}
	k.xattrs = map[string][]byte{}
	k.names = nil
	k.allNames = true
	for _, x := range all {
		k.xattrs[x.Name] = append([]byte{}, x.Value...)
		k.names = append(k.names, x.Name)
		cost += xattrCost + len(x.Name) + len(x.Value)
	}
	return cost
}

// learnListedXattrs caches those of an entry, if its attributes are cached at the same Version.
func (n *cache) learnListedXattrs(e *meta.DirEntry) {
	k := n.inodes[e.Ino]
	if len(e.Xattrs) > 0 && k != nil && k.attr.Version == e.Attr.Version {
		n.charge(k, int64(k.setXattrs(e.Xattrs)))
	}
}

// maxKeptXattrs bounds the cost of the extended attributes that move to the cache with an inode.
const maxKeptXattrs = 8 << 10

// smallXattrs returns all extended attributes of a held inode, or nil if they are large. mu is
// held.
func (h *heldInodes) smallXattrs(ino honeyant.Ino) (all []meta.Xattr) {
	list, ok := h.shadow.Read(&meta.ListXattr{Volume: h.volume, Ino: ino}).(*meta.XattrListReply)
	if !ok {
		return nil
	}
	cost := 0
	for _, name := range list.Names {
		x, ok := h.shadow.Read(&meta.GetXattr{Volume: h.volume, Ino: ino, Name: name}).(*meta.XattrReply)
		if !ok {
			return nil
		}
		cost += xattrCost + len(name) + len(x.Value)
		if cost > maxKeptXattrs {
			return nil
		}
		all = append(all, meta.Xattr{Name: name, Value: x.Value})
	}
	return all
}

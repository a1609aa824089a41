package metacache

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	keys "github.com/honeyant/honeyant/meta/record"
)

// If another machine only reads what this one holds, the exclusive lease becomes a shared one. The
// held state moves to the cache, where it is busy until the leader has granted that lease.

// downgrader is a session that can exchange exclusive leases for shared ones; see
// metaclient.Session.
type downgrader interface {
	Downgrade(ctx context.Context, files []lease.OpenFile, keep []honeyant.Attr) (meta.Held, error)
}

// maxKeptPages bounds the pages of a directory's listing that move to the cache.
const maxKeptPages = 4

// keptInode is the state of a held inode, as the leader would report it.
type keptInode struct {
	inode    keys.Inode
	contents *meta.ExtentsReply // may be nil
	xattrs   []meta.Xattr       // all, or none
	pages    []keptPage
}

type keptPage struct {
	op    *meta.ReadDir
	reply *meta.ReadDirReply
}

// noteRead records that other machines want only to read recalled inodes.
func (h *heldInodes) noteRead(files []lease.OpenFile) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range files {
		h.read[f.Ino] = true
	}
}

// onlyRead reports whether others want only to read all the inodes, and forgets that.
// mu is held.
func (h *heldInodes) onlyRead(inos []honeyant.Ino) bool {
	all := true
	for _, ino := range inos {
		all = all && h.read[ino]
		delete(h.read, ino)
	}
	return all
}

// copyState returns the state of the held inodes among inos. mu is held.
func (h *heldInodes) copyState(inos []honeyant.Ino) (kept []keptInode) {
	for _, ino := range inos {
		i, ok := h.shadow.Inode(h.volume, ino)
		if !ok || i.Attr.Nlink == 0 {
			continue
		}
		k := keptInode{inode: i}
		if i.Marks&keys.MarkXattr != 0 {
			k.xattrs = h.smallXattrs(ino)
		}
		if i.Attr.IsFile() && i.Attr.Size <= meta.SmallFile {
			k.contents, _ = h.shadow.Read(&meta.Extents{Volume: h.volume, Ino: ino, Length: uint64(honeyant.MaxFileSize)}).(*meta.ExtentsReply)
		}
		for op := (&meta.ReadDir{Volume: h.volume, Dir: ino}); i.Attr.IsDir() && len(k.pages) < maxKeptPages; {
			page, ok := h.shadow.Read(op).(*meta.ReadDirReply)
			if !ok {
				break
			}
			k.pages = append(k.pages, keptPage{op, page})
			if page.EOF {
				break
			}
			last := page.Entries[len(page.Entries)-1]
			op = &meta.ReadDir{Volume: h.volume, Dir: ino, Cookie: last.Cookie, After: last.Name}
		}
		kept = append(kept, k)
	}
	return kept
}

// stage caches state that was held, and returns its attributes. It is busy until unstage. mu is
// held.
func (n *cache) stage(s *session.Session, kept []keptInode) (attrs []honeyant.Attr) {
	if !n.inForce(s) {
		return nil
	}
	for _, k := range kept {
		a := k.inode.Attr
		attrs = append(attrs, a)
		n.busy[a.Ino]++
		c := n.setAttr(a)
		c.noXattrs = k.inode.Marks&keys.MarkXattr == 0
		c.target = k.inode.Target
		c.dirUse = dirUse{}
		n.charge(c, int64(len(c.target)+c.setXattrs(k.xattrs)))
		if k.contents != nil {
			n.learnExtents(0, k.contents)
		}
		for _, page := range k.pages {
			n.learnList(page.op, page.reply, func(honeyant.Ino) bool { return true })
		}
	}
	for _, k := range kept { // so that the extents of the other files come by the page
		for _, page := range k.pages {
			for _, e := range page.reply.Entries {
				n.setPlace(e.Ino, page.op.Dir, e.Cookie)
			}
		}
	}
	return attrs
}

// unstage is leasesReturned for a return that asked to keep the staged inodes.
func (n *cache) unstage(s *session.Session, inos []honeyant.Ino, staged []honeyant.Attr, held meta.Held) {
	n.mu.Lock()
	defer n.mu.Unlock()
	granted := map[honeyant.Ino]bool{}
	for _, a := range staged {
		n.unmarkBusy(s, []honeyant.Ino{a.Ino})
		granted[a.Ino] = held.Era != 0 && held.Era == n.era
	}
	for _, f := range held.Except {
		granted[f.Ino] = false
	}
	n.noteReturned(inos)
	n.dropAll(slices.DeleteFunc(slices.Clone(inos), func(ino honeyant.Ino) bool { return granted[ino] }))
}

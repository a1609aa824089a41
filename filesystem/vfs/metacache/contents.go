package metacache

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

const (
	contentsCost = 96 // fixed cost in bytes, without extents and chunks
	extentCost   = 64
	refCost      = 96
)

// setContents caches all extents of a file, if its attributes are cached at the same Version.
func (n *cache) setContents(a *honeyant.Attr, extents []honeyant.Extent, chunks []honeyant.ChunkRef) {
	k := n.inodes[a.Ino]
	if k == nil || !k.known || k.attr.Version != a.Version {
		return
	}
	n.dropContents(k)
	c := &contents{version: a.Version, extents: extents, chunks: chunks, bytes: contentsCost + int64(len(chunks))*refCost}
	for i := range extents {
		c.bytes += extentCost + int64(len(extents[i].Inline))
	}
	most := n.contentsMost()
	if c.bytes > most/8 {
		return
	}
	k.contents = c
	k.contentsAt = n.contentsLRU.PushFront(k)
	n.contentsBytes += c.bytes
	for n.contentsBytes > most {
		n.dropContents(n.contentsLRU.Back().Value.(*cachedInode))
	}
}

// contentsMost returns the memory budget for contents, in bytes.
func (n *cache) contentsMost() int64 { return n.max / 2 }

// usableContents returns the file's cached contents, or nil if they are missing or stale.
func (n *cache) usableContents(k *cachedInode) *contents {
	c := k.contents
	if c == nil || c.version != k.attr.Version {
		return nil
	}
	n.contentsLRU.MoveToFront(k.contentsAt)
	return c
}

// extents serves an Extents request with all cached extents of the file.
func (n *cache) extents(op *meta.Extents) (meta.Reply, error, bool) {
	k := n.usable(op.Ino)
	if k == nil || !k.known || !k.attr.IsFile() {
		return nil, nil, false
	}
	c := n.usableContents(k)
	if c == nil {
		return nil, nil, false
	}
	k.noteDataHit()
	return c.reply(&k.attr), nil, true
}

// learnExtents caches the extents in a reply, if they cover the whole file.
func (n *cache) learnExtents(from uint64, r *meta.ExtentsReply) {
	if from == 0 && r.Attr.IsFile() && r.Until >= r.Attr.Size {
		n.setContents(&r.Attr, r.Extents, r.Chunks)
	}
}

// learnDetails caches what came with the reply to a Lookup. d may be nil.
func (n *cache) learnDetails(a *honeyant.Attr, d *meta.Details) {
	k := n.inodes[a.Ino]
	if d == nil || k == nil || k.attr.Version != a.Version {
		return
	}
	cost := len(d.Target) - len(k.target)
	k.target = d.Target
	cost += k.setXattrs(d.Xattrs)
	k.extentsAsked = true
	k.readsAlone = d.Told
	if d.Told {
		n.setContents(a, d.Extents, d.Chunks)
	}
	n.charge(k, int64(cost))
}

// ForgetContents drops a file's cached extents. Call it when their chunks are gone: newer extents
// may list others.
func (n *cache) ForgetContents(ino honeyant.Ino) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if k := n.inodes[ino]; k != nil {
		n.dropContents(k)
	}
}

// file returns a regular file's cached attributes, and its extents if they are cached too. mu is
// held.
func (n *cache) file(ino honeyant.Ino) (r *meta.ExtentsReply, ok bool) {
	k := n.usable(ino)
	if k == nil || !k.known || !k.attr.IsFile() {
		return nil, false
	}
	k.noteNameHit()
	if c := n.usableContents(k); c != nil {
		k.noteDataHit()
		if k.readsAlone {
			k.readsAlone = false
			n.prefetches.of(prefetchKey{k.dir, true}).noteMiss()
		}
		return c.reply(&k.attr), true
	}
	return &meta.ExtentsReply{Attr: k.attr}, true
}

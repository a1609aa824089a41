package metacache

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/lease"
)

// A recall would cost this volume a whole cached directory for one changed name. So the leader
// sends a patch instead: first a notice, then the completed change (lease.Patch). Between the two,
// the directory is not filled by replies, and reads wait (patch_wait.go).

// maxUnusedPatches is how many changes a directory takes without a use before it is given up. Each
// makes another machine wait for this one.
const maxUnusedPatches = 8

// awaitsPatch reports whether an inode has the notice of a change. mu is held.
func (n *cache) awaitsPatch(ino honeyant.Ino) bool {
	k := n.inodes[ino]
	return k != nil && k.last != 0
}

// patch is the session's metaclient.PatchFunc.
func (n *cache) patch(r *lease.Recall) (forget, inUse []lease.OpenFile) {
	var complete, suspended []honeyant.Ino
	for _, p := range r.Patches {
		if p.Complete {
			complete = append(complete, p.Dir.Ino)
		}
	}
	if len(complete) > 0 { // a front end may have read the old state since the notice
		n.watchers.Invalidate(complete, Evicted)
	}
	kept := map[honeyant.Ino]bool{}
	n.mu.Lock()
	for i := range r.Patches {
		p := &r.Patches[i]
		if still, before := kept[p.Dir.Ino]; p.Complete {
			n.applyPatch(p)
		} else if still || !before {
			kept[p.Dir.Ino] = n.notice(p)
		}
	}
	for _, f := range r.Files {
		if f == lease.LocksOf(f) { // no patch keeps that lease
			forget = append(forget, f)
			continue
		}
		keep, noticed := kept[f.Ino]
		if k := n.inodes[f.Ino]; keep || !noticed && k != nil && k.isDir() && k.inUse() {
			inUse = append(inUse, f)
		}
		if keep {
			suspended = append(suspended, f.Ino)
		} else {
			forget = append(forget, f)
		}
	}
	n.mu.Unlock()
	if len(suspended) > 0 {
		n.watchers.Invalidate(suspended, ChangedRemotely)
	}
	return forget, inUse
}

// notice suspends a directory until its patch comes. It reports false if the directory must be
// given up instead. mu is held.
func (n *cache) notice(p *lease.Patch) bool {
	k := n.inodes[p.Dir.Ino]
	if k == nil || k.shrunk > 0 || k.attr.Version >= p.Attr.Version || !k.inUse() || k.unused >= maxUnusedPatches {
		return false
	}
	if k.last == 0 {
		k.first = p.Attr.Version
	}
	k.last = max(k.last, p.Attr.Version)
	k.unused++
	n.gen++
	n.noticed[genSlot(k.ino)] = n.gen
	n.usage.edit(k.ino).leased = true
	return true
}

// applyPatch applies a complete change to a directory that has its notice. This volume's own later
// changes may have arrived first, so the versions decide. mu is held.
func (n *cache) applyPatch(p *lease.Patch) {
	k, version := n.inodes[p.Dir.Ino], p.Attr.Version
	if k == nil || k.last == 0 || version < k.first {
		return
	}
	if k.known && version > k.attr.Version {
		k.attr = p.Attr
	}
	for _, name := range p.Names {
		switch old, had := k.entries[name.Name]; {
		case old.at > version:
		case !had && !k.complete: // we may have changed it later, without caching that
			k.listed = false
		case name.Ino != 0 || !k.complete || n.busy[k.ino] > 0:
			n.setName(k.ino, name.Name, cachedEntry{ino: name.Ino, kind: name.Type, at: version})
		case had: // or the names of temporary files would fill the cache
			delete(k.entries, name.Name)
			k.order = nil
			n.charge(k, -nameCost-int64(len(name.Name)))
		}
	}
	k.patched = max(k.patched, version)
	n.wakeReaders()
	if version >= k.last {
		k.first = 0
		k.last = 0
	}
	if k.shrunk > 0 { // it has forgotten the versions of its names
		n.drop(k.ino)
	}
}

package lease

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// A Patch is a change of names in a directory. It takes the place of a recall, so that the holders
// of shared leases keep the rest of the directory. Each gets it twice. The first is a notice: the
// holder stops using the directory and acknowledges that, as for a recall. Meanwhile the change is
// committed. Once it is complete, the holder gets it again, applies it and goes on.
type Patch struct {
	Dir      OpenFile
	Attr     honeyant.Attr // after the change
	Names    []PatchedName // at most MaxPatchedNames
	Complete bool
}

// PatchedName is what a name refers to after a change.
type PatchedName struct {
	Name string
	Ino  honeyant.Ino // 0: nothing
	Type uint32
}

// MaxPatchedNames is the most names that one operation changes in a directory.
const MaxPatchedNames = 2

// maxPatchQueue is the most unacknowledged items that a session may have and still get patches.
const maxPatchQueue = 256

// notice is a Patch that a session was told of.
type notice struct {
	to    *session
	patch *Patch
}

// notify sends the holder of a lease the notice of a change, and makes b wait for its
// acknowledgement. It reports false if the lease must be recalled instead.
func (h *sharedLease) notify(f OpenFile, b *Barrier, a *Access) bool {
	if a.Patch == nil || h.recall != 0 || !h.s.patches || len(h.s.queue) > maxPatchQueue {
		return false
	}
	p := a.Patch(f)
	if p != nil {
		h.s.hold(h.s.push(recallItem{file: f, patch: p}), b)
		b.notices = append(b.notices, notice{h.s, p})
	}
	return p != nil
}

// keeps reports whether a session has a shared lease that is not being recalled.
func (e *leasedInode) keeps(s *session) bool {
	h := e.holder(s)
	return h != nil && h.recall == 0
}

// patching reports whether sessions have the notice of an incomplete change of the inode.
func (e *leasedInode) patching() bool {
	return e != nil && slices.ContainsFunc(e.barriers, func(b *Barrier) bool { return len(b.notices) > 0 })
}

// sendPatches sends a complete change to those who kept their leases, and reports whether a session
// other than the change's own did.
func (b *Barrier) sendPatches(inodes map[OpenFile]*leasedInode) (shared bool) {
	for _, n := range b.notices {
		if p := *n.patch; inodes[p.Dir].keeps(n.to) {
			p.Complete = true
			n.to.push(recallItem{file: p.Dir, patch: &p})
			shared = shared || n.to.id != b.session
		}
	}
	b.notices = nil
	return shared
}

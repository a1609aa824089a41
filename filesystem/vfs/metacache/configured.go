package metacache

import "github.com/honeyant/honeyant"

// Unconfigured reports whether a directory is held, and has no policy, quota or trash time of its
// own. Setting one recalls the lease.
func (h *heldInodes) Unconfigured(dir honeyant.Ino) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.owner == nil || !h.shadow.Holds(dir) || !h.leasesValid(h.owner) {
		return false
	}
	i, ok := h.shadow.Inode(h.volume, dir)
	return ok && i.PolicyAt != dir && !i.QuotaRoot && i.Retention == 0
}

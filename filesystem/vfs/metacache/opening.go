package metacache

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta/lease"
)

// opening keeps a new file open while its create waits for the leader. The volume learns its number
// only afterwards, and others can remove it before.
type opening struct {
	s    *session.Session
	inos []honeyant.Ino // several, if the leader refused an attempt
}

type openingKey struct{}

// Opening returns the context for a create that opens its file. Call opened once the volume counts
// the file as open, or has given up.
func (h *heldInodes) Opening(ctx context.Context) (_ context.Context, opened func()) {
	o := new(opening)
	return context.WithValue(ctx, openingKey{}, o), func() { h.release(o) }
}

// keep counts a held inode as open for the create in ctx. mu is held.
func (h *heldInodes) keep(ctx context.Context, s *session.Session, ino honeyant.Ino) {
	if o, ok := ctx.Value(openingKey{}).(*opening); ok && (o.s == nil || o.s == s) {
		o.s = s
		o.inos = append(o.inos, ino)
		h.opening[ino] = true
		s.Leases.OpenLeased(lease.OpenFile{Volume: h.volume, Ino: ino})
	}
}

func (h *heldInodes) release(o *opening) {
	for _, ino := range o.inos {
		h.mu.Lock()
		delete(h.opening, ino)
		h.mu.Unlock()
		o.s.Leases.CloseLeased(lease.OpenFile{Volume: h.volume, Ino: ino})
	}
}

// isOpen reports whether a program here has a file open, or is about to. mu is held.
func (h *heldInodes) isOpen(ino honeyant.Ino) bool { return h.opening[ino] || h.files.IsOpen(ino) }

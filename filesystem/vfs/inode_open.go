package vfs

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// register ensures that the leader or a lease covers the open inode (V10), and refreshes its cached
// attributes and extents.
func (in *inode) register(ctx context.Context) error {
	if meta.IsLinked(in.ino) { // the leader does not know linked inodes
		_, err := in.fetch(ctx, "volume.Open", 0, openExtents)
		return err
	}
	ctx, cancel := in.t.o.within(ctx)
	defer cancel()
	if err := in.reg.Take(ctx); err != nil {
		return fault(ctx, "volume.Open", in.object(), err)
	}
	defer in.reg.Give()
	if in.openLeased() {
		return nil
	}
	in.mu.Lock()
	registered := in.registered
	in.mu.Unlock()
	if registered != nil && registered == in.t.link.Current() {
		_, err := in.fetch(ctx, "volume.Open", 0, openExtents)
		return err
	}
	return in.sendOpen(ctx)
}

// registerNow registers the open inode at the leader, unless the current session already has.
func (in *inode) registerNow(ctx context.Context) error {
	if err := in.reg.Take(ctx); err != nil {
		return err
	}
	defer in.reg.Give()
	in.mu.Lock()
	registered := in.registered
	in.mu.Unlock()
	if registered != nil && registered == in.t.link.Current() {
		return nil
	}
	return in.sendOpen(ctx)
}

// sendOpen registers the inode at the leader. in.reg is held.
func (in *inode) sendOpen(ctx context.Context) error {
	for {
		s, err := in.t.link.Live(ctx)
		if err != nil {
			return fault(ctx, "volume.Open", in.object(), err)
		}
		sent := time.Now()
		r, err := ask(ctx, in.t.client, "volume.Open", in.openOp())
		if err != nil {
			return err
		}
		in.opened(r, s, sent)
		if in.t.link.IsCurrent(s) {
			return nil
		}
		// The session died meanwhile. The reply may belong to the next one, and Reset may have
		// skipped this inode already, so register again.
	}
}

func (in *inode) openOp() *meta.Open {
	return &meta.Open{Volume: in.t.o.Volume, Ino: in.ino, Limit: openExtents}
}

// opened records the reply to openOp.
func (in *inode) opened(r *meta.ExtentsReply, s *session.Session, sent time.Time) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.registeredBy(s)
	in.learnOpen(r, sent)
}

// registeredBy notes that the session has counted one more open of the inode. in.mu is held.
func (in *inode) registeredBy(s *session.Session) {
	if in.registered != s {
		in.registered, in.counted = s, 0
	}
	in.counted++
}

// learnOpen caches the attributes and extents that an open returned. in.mu is held.
func (in *inode) learnOpen(r *meta.ExtentsReply, sent time.Time) {
	in.learn(r.Attr, sent)
	if r.Attr.Version == in.attr.Version && r.Until > 0 {
		in.ext.Add(0, int64(min(r.Until, honeyant.MaxFileSize)), r.Extents, r.Chunks)
	}
}

// openLeased opens the inode under a lease, without asking the leader. It returns false if there is
// no lease. in.reg is held.
func (in *inode) openLeased() bool {
	s := in.t.link.Current()
	if s.Leases == nil || s.Over() {
		return false
	}
	in.mu.Lock()
	registered := in.registered == s
	in.mu.Unlock()
	// Count the open before checking the lease, so that a concurrent recall sees it.
	if !registered {
		s.Leases.OpenLeased(lease.OpenFile{Volume: in.t.o.Volume, Ino: in.ino})
	}
	sent := time.Now()
	r, ok := in.t.state.File(s, in.ino)
	if !ok {
		if !registered {
			s.Leases.CloseLeased(lease.OpenFile{Volume: in.t.o.Volume, Ino: in.ino})
		}
		return false
	}
	in.mu.Lock()
	if !registered {
		in.registeredBy(s)
	}
	in.learnOpen(r, sent)
	in.mu.Unlock()
	return in.t.link.IsCurrent(s) // as in sendOpen
}

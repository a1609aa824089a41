package vfs

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

const (
	// visitsAtOnce bounds the concurrent requests of a pass over the open files. It is half of what
	// the leader serves on a connection at a time.
	visitsAtOnce = 128
	// revisitWait is how long programs wait for such a pass.
	revisitWait = time.Second
)

// batchOpener is an optional method of session.Meta; see metaclient.Session.
type batchOpener interface {
	OpenAll(ctx context.Context, files []lease.OpenFile) error
}

// registerAll registers open inodes under a session, which need not be in use yet. It does not take
// in.reg, whose holder may be waiting for that session.
func registerAll(ctx context.Context, s *session.Session, inodes []*inode) error {
	var needed []*inode
	var files []lease.OpenFile
	for _, in := range inodes {
		in.mu.Lock()
		// An inode that was open under a lease is not registered, and that lease is gone.
		if in.registered != s && (in.registered != nil || in.t.isOpen(in.ino)) && !meta.IsLinked(in.ino) {
			needed, files = append(needed, in), append(files, lease.OpenFile{Volume: in.t.o.Volume, Ino: in.ino})
		}
		in.mu.Unlock()
	}
	batch, batched := s.Meta.(batchOpener)
	if batched {
		if err := batch.OpenAll(ctx, files); err != nil {
			return err
		}
	}
	for _, in := range needed {
		if !batched {
			if _, err := meta.Do(ctx, s.Meta, in.openOp()); gone(err) {
				continue
			} else if err != nil {
				return err
			}
		}
		in.mu.Lock()
		open := in.t.isOpen(in.ino)
		if in.checked = (time.Time{}); open {
			in.registeredBy(s)
		}
		in.mu.Unlock()
		if !open { // the last File was released meanwhile
			if _, err := meta.Do(ctx, s.Meta, &meta.Release{Volume: in.t.o.Volume, Ino: in.ino}); err != nil {
				return err
			}
		}
	}
	return nil
}

// revisit asks for the attributes of inodes that were registered under a new session. That recalls
// the lease of a machine that believes it is alone with a file, and would delete it although it is
// open here. After revisitWait it goes on in the background.
func (t *inodeTable) revisit(ctx context.Context, bg *background, s *session.Session, inodes []*inode) {
	done := make(chan struct{})
	started := bg.start(func() {
		defer close(done)
		_ = visit(bg.ctx, inodes, visitsAtOnce, func(ctx context.Context, in *inode) error { // fails only at the close
			for !s.Over() && t.isOpen(in.ino) {
				if _, err := t.getAttr(ctx, in.ino); honeyant.KindOf(err) != honeyant.Unavailable {
					break
				}
				if err := wait.For(ctx, revisitWait); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if started {
		select {
		case <-done:
		case <-time.After(revisitWait):
		case <-ctx.Done():
		}
	}
}

// visit calls do for each element, atOnce at a time, and stops starting calls at the first error.
func visit[T any](ctx context.Context, all []T, atOnce int, do func(context.Context, T) error) error {
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for _, one := range all {
		if failed.Err() != nil {
			group.Go(func() error { return context.Cause(failed) })
			break
		}
		group.Go(func() error { return do(ctx, one) })
	}
	return group.Wait()
}

package metacache

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

const (
	retakeDeadline = 5 * time.Second // for all leases of an inherited journal
	retakesAtOnce  = 32
)

// retake regains the leases that other machines took since the last process died. Without them the
// leader rejects the inherited journal, even if the others only read.
//
// A file that was changed meanwhile stays lost: the records would overwrite the other machine's
// work. A changed directory is safe, since the leader evaluates each name again.
func (fl *flusher) retake(s *session.Session) {
	fl.mu.Lock()
	inherited := fl.journal.inherited
	fl.mu.Unlock()
	if !inherited {
		return
	}
	ctx, cancel := context.WithTimeout(fl.o.Context, retakeDeadline)
	defer cancel()
	awaitClaim(ctx, s)
	fl.mu.Lock()
	lost := fl.journal.revoked
	fl.journal.inherited = false
	fl.journal.revoked = nil
	fl.mu.Unlock()
	var group errgroup.Group
	group.SetLimit(retakesAtOnce)
	for _, f := range lost {
		group.Go(func() error { fl.retakeInode(ctx, s, f.Ino); return nil })
	}
	_ = group.Wait() // the leader rejects the records of those that failed
}

// awaitClaim waits until the leader has said which leases are lost. It grants none before.
func awaitClaim(ctx context.Context, s *session.Session) {
	for {
		if _, claimed := s.Leases.ExclusiveEra(); claimed || wait.For(ctx, 5*time.Millisecond) != nil {
			return
		}
	}
}

func (fl *flusher) retakeInode(ctx context.Context, s *session.Session, ino honeyant.Ino) {
	if !fl.unchanged(ctx, s, ino) {
		return
	}
	for backoff := wait.Backoff(20 * time.Millisecond); ; {
		r, _, err := s.Leases.DoLeased(ctx, &meta.Take{Volume: fl.o.Volume, Ino: ino, Names: 1, Open: true}, meta.Want{Recalled: true})
		if take, ok := r.(*meta.TakeReply); err != nil || ok && take.Granted || backoff.Wait(ctx) != nil {
			break
		}
	}
	if !fl.unchanged(fl.o.Context, s, ino) { // again, now that nobody else can change it
		fl.returner.returnLeases(s, []honeyant.Ino{ino})
	}
}

// unchanged reports whether an inode is a directory, or has the version at the leader that the
// journal expects.
func (fl *flusher) unchanged(ctx context.Context, s *session.Session, ino honeyant.Ino) bool {
	r, err := meta.Do(ctx, s.Meta, &meta.GetAttr{Volume: fl.o.Volume, Ino: ino})
	if err != nil {
		return false
	}
	fl.mu.Lock()
	defer fl.mu.Unlock()
	for _, sent := range fl.journal.records[:fl.journal.sent] { // the leader may have applied these
		for _, t := range sent.touched {
			if t.Ino == ino && t.Version == r.Attr.Version && t.Ctime == r.Attr.Ctime {
				return true
			}
		}
	}
	return r.Attr.IsDir() || r.Attr.Version == fl.held.base[ino] || r.Attr.Version == fl.journal.passedAt(ino)
}

// takeOvertaken leases the files that the records of an expired session have overtaken. Their bytes
// can only follow those records, and the leases make other machines wait for them. The leases on
// files that the records create come with the Flush.
func (fl *flusher) takeOvertaken(s *session.Session) {
	fl.mu.Lock()
	inos := fl.journal.order.carried
	fl.journal.order.carried = nil
	fl.mu.Unlock()
	if len(inos) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(fl.o.Context, retakeDeadline)
	defer cancel()
	awaitClaim(ctx, s)
	fl.returner.startPending(inos)
	var group errgroup.Group
	group.SetLimit(retakesAtOnce)
	for _, ino := range inos {
		group.Go(func() error {
			_, _, err := s.Leases.DoLeased(ctx, &meta.Take{Volume: fl.o.Volume, Ino: ino, Names: 1, Open: true}, meta.Want{Recalled: true})
			return err
		})
	}
	_ = group.Wait() // the leader does not know the new ones yet
	fl.mu.Lock()
	defer fl.mu.Unlock()
	fl.returner.noteUnused(s, inos) // each goes back after its commit
}

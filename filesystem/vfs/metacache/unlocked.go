package metacache

// Samba tests for locks before each read and write, and most files never have one. So the absence
// of locks is cached under a shared lease of its own, which the file's next lock recalls. A file
// that was made here needs none while it is held: no other machine has seen it.

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
)

// maxUnlocked bounds the files whose lack of locks is cached. Beyond it, all are forgotten.
const maxUnlocked = 4096

// unlockedFiles is guarded by State.mu.
type unlockedFiles struct {
	owner   *session.Session
	era     uint64
	inos    map[honeyant.Ino]struct{}
	recalls uint64 // a reply that one of them overtakes is not cached
	// Files with lower numbers may have been locked elsewhere, while their leases had lapsed.
	firstUnseen honeyant.Ino
}

// LockedOnlyHere reports whether no other machine can have a lock on a file.
func (st *State) LockedOnlyHere(ino honeyant.Ino) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	h := st.heldInodes
	granted, _ := h.shadow.Turn(ino)
	return h.owner != nil && h.shadow.Holds(ino) && granted.IsZero() && ino >= st.unlocked.firstUnseen && h.leasesValid(h.owner)
}

// DoubtLocks ends LockedOnlyHere for all files that exist by now.
func (st *State) DoubtLocks() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.unlocked.firstUnseen = max(st.unlocked.firstUnseen, honeyant.Ino(st.heldInodes.inodes.next))
}

// testLock answers a GetLock. No change in the journal concerns locks, so it is flushed only for a
// file that the leader does not know yet.
func (st *State) testLock(ctx context.Context, s *session.Session, op *meta.GetLock) (meta.Reply, error) {
	known, recalls := st.knownUnlocked(s, op.Ino)
	if known {
		_, _, err := filelock.List{}.Conflict(s.Meta.ID(), op.Lock)
		return &meta.LockReply{Granted: true}, err
	}
	r, held, err := s.Leases.DoLeased(ctx, op, meta.Want{})
	if honeyant.KindOf(err) == honeyant.Stale {
		if err := st.heldInodes.prepareRead(ctx, op); err != nil {
			return nil, err
		}
		return s.Meta.Do(ctx, op)
	}
	leased := !slices.Contains(held.Except, lease.LocksOf(lease.OpenFile{Volume: op.Volume, Ino: op.Ino}))
	if reply, ok := r.(*meta.LockReply); ok && err == nil && reply.Unlocked && leased {
		st.learnUnlocked(s, op.Ino, held.Era, recalls)
	}
	return r, err
}

// knownUnlocked reports whether a lease says that a file has no lock.
func (st *State) knownUnlocked(s *session.Session, ino honeyant.Ino) (known bool, recalls uint64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	u := &st.unlocked
	era, valid := s.Leases.Era()
	_, listed := u.inos[ino]
	return listed && valid && u.owner == s && u.era == era && !s.Over(), u.recalls
}

// learnUnlocked caches a reply that came with a lease of the given era, which is 0 for none.
func (st *State) learnUnlocked(s *session.Session, ino honeyant.Ino, era, recalls uint64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	u := &st.unlocked
	if era == 0 || recalls != u.recalls {
		return
	}
	if u.owner != s || u.era != era || len(u.inos) >= maxUnlocked {
		u.owner, u.era, u.inos = s, era, map[honeyant.Ino]struct{}{}
	}
	u.inos[ino] = struct{}{}
}

// forget handles the recall of shared leases of both kinds.
func (st *State) forget(files []lease.OpenFile) {
	var inodes []lease.OpenFile
	st.mu.Lock()
	for _, f := range files {
		if f == lease.LocksOf(f) {
			st.unlocked.recalls++
			delete(st.unlocked.inos, f.Ino)
		} else {
			inodes = append(inodes, f)
		}
	}
	st.mu.Unlock()
	if len(inodes) > 0 {
		st.cache.forget(inodes)
	}
}

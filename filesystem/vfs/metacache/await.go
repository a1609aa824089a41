package metacache

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/lease"
)

// BeforeLock takes the lease on a file that is locked more than once, so that locks are granted
// locally.
func (tk *taker) BeforeLock(ctx context.Context, s *session.Session, ino honeyant.Ino) {
	tk.mu.Lock()
	u := tk.usage.edit(ino)
	u.holding = true
	run := u.locks.add()
	wanted := tk.held.leasesValid(s) && s.Unsettled.Load() == 0 && !tk.held.shadow.Holds(ino) &&
		(tk.refused.Again(ino) || u.locking()) && (tk.mayTake(ino) || run == lockRun)
	tk.mu.Unlock()
	if wanted {
		tk.takeMissing(ctx, s, missingLease{ino: ino})
	}
}

// Locking reports whether programs on this machine lock a file again and again.
func (tk *taker) Locking(ino honeyant.Ino) bool {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	return tk.usage.of(ino).locking()
}

// LockedInTurns reports whether other machines have just asked for a file that programs lock here.
// It may be Private nevertheless: they wait before they open it.
func (tk *taker) LockedInTurns(ino honeyant.Ino) bool {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	return time.Since(tk.usage.of(ino).wanted) < tk.o.FlushInterval
}

// BeforeAppend lets machines take turns on a file that they open for each line or lock. It is
// Private only while no other machine has it open, so each machine waits here for its turn before
// it opens the file.
func (tk *taker) BeforeAppend(ctx context.Context, s *session.Session, ino honeyant.Ino) {
	tk.mu.Lock()
	tk.usage.edit(ino).opens.add()
	tk.held.shadow.Touch(ino)
	_, recalled := tk.held.recalled[ino]
	tk.mu.Unlock()
	if recalled {
		tk.returner.returnIdle(s, []lease.OpenFile{{Volume: tk.o.Volume, Ino: ino}})
	}
	for waited := time.Duration(0); tk.awaitsAppendTurn(s, ino); {
		began := time.Now()
		if tk.takeMissing(ctx, s, missingLease{ino: ino}) || wait.For(ctx, time.Millisecond) != nil {
			return
		}
		// A refused request may have been queued for another machine's whole turn. That does not
		// mean that the file stays open, so cap what one attempt counts.
		waited += min(time.Since(began), closeWait/3)
		if waited >= closeWait {
			tk.mu.Lock()
			tk.usage.edit(ino).noteKeptOpen()
			tk.mu.Unlock()
		}
	}
}

func (tk *taker) awaitsAppendTurn(s *session.Session, ino honeyant.Ino) bool {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	return tk.held.leasesValid(s) && s.Unsettled.Load() == 0 && !tk.held.shadow.Holds(ino) &&
		tk.usage.of(ino).appending() && time.Now().After(tk.usage.of(ino).retry)
}

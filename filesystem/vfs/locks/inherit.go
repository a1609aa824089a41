package locks

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// The leader keeps a session's locks through a restart. It may have more than the programs do, such
// as a delegation, but that only keeps others waiting. So it is corrected in the background.

// Resume takes over an earlier process's locks, and sends them to the leader. If they belong to
// another session, granted is false and they are forfeited (see Forfeit).
func (t *Table) Resume(ctx context.Context, ino honeyant.Ino, list filelock.List) (granted bool, err error) {
	if granted, err = t.inherit(ctx, ino, list, false); !granted {
		return false, err
	}
	f, err := t.enter(ctx, ino)
	if err != nil {
		return true, err
	}
	defer t.leave(f)
	return true, t.swap(ctx, f, false)
}

// ResumeAll is Resume for many files, and waits for no request. agreed has the files whose last
// list was also given to Options.Agreed.
func (t *Table) ResumeAll(ctx context.Context, all map[honeyant.Ino]filelock.List, agreed map[honeyant.Ino]bool) error {
	var unlocked, locked []honeyant.Ino
	for ino, list := range all {
		sure := agreed[ino] && len(list) > 0
		switch granted, err := t.inherit(ctx, ino, list, sure); {
		case err != nil:
			return err
		case !granted || sure:
		case len(list) == 0:
			unlocked = append(unlocked, ino)
		default:
			locked = append(locked, ino)
		}
	}
	slices.Sort(unlocked)
	slices.Sort(locked)
	if inos := append(unlocked, locked...); len(inos) > 0 { // first those that block others in vain
		t.mu.Lock()
		defer t.mu.Unlock()
		t.o.Start(func(ctx context.Context) { t.returnWhile(ctx, inos, t.resumeOne, t.stays) })
	}
	return nil
}

func (t *Table) resumeOne(ctx context.Context, ino honeyant.Ino) error {
	if t.o.BeforeResume != nil {
		if err := t.o.BeforeResume(ctx, ino); err != nil {
			return err
		}
	}
	return t.returnOne(ctx, ino)
}

func (t *Table) inherit(ctx context.Context, ino honeyant.Ino, list filelock.List, agreed bool) (granted bool, err error) {
	f, err := t.enter(ctx, ino)
	if err != nil {
		return false, err
	}
	defer t.leave(f)
	if slices.ContainsFunc(list, func(l filelock.Lock) bool { return l.Session != f.session.ID() }) {
		t.Forfeit(ino, list)
		return false, nil
	}
	t.change(f, func() { f.list, f.inherited = list, !agreed })
	f.written.Store(true)
	return true, nil
}

// leaveFor bounds the time in which Leave starts to return delegations.
const leaveFor = 5 * time.Second

// Leave prepares for another process to resume the session. It ends the delegations for good, which
// spares others the wait for that process. Programs can go on locking. What takes too long is left
// to Resume. Further calls do nothing.
func (t *Table) Leave(ctx context.Context) {
	t.mu.Lock()
	again, inos := t.leaving, t.unreported()
	t.leaving = true
	t.mu.Unlock()
	if began := time.Now(); !again {
		t.returnWhile(ctx, inos, t.returnOne, func() bool { return time.Since(began) < leaveFor })
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.left = true
}

// hasLeft reports whether the mounts may have stopped, so that only the next process can reach
// their pages.
func (t *Table) hasLeft() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.left
}

func (t *Table) stays() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.leaving
}

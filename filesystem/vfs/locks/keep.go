package locks

// Without the delegation, a write lock on a part of a file needs twins, and those leave a large
// file no page cache. But any reader ends the exclusive lease. So while such a lock rests, the
// session keeps the delegation without the lease, until another machine locks or writes the file.
//
// No lock is granted or released under a delegation that is only kept: the real locks go to the
// leader first. Other machines stay out until then, whichever message is lost.

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/filelock"
)

const (
	// restTime spares locks that machines pass back and forth a slower handover.
	restTime = time.Second
	// maxKeepPause bounds the pause after a rival, which doubles each time.
	maxKeepPause = time.Minute
	// maxKept bounds the requests that wait at the leader, one for each file.
	maxKept = 64
)

// keeping is a file's part in this. It is guarded by Table.mu.
type keeping struct {
	kept      bool      // keep runs
	keepFrom  time.Time // not before
	keepPause time.Duration
}

// postpone keeps no delegation for a while. Table.mu is held.
func (k *keeping) postpone(d time.Duration) {
	if until := time.Now().Add(d); until.After(k.keepFrom) {
		k.keepFrom = until
	}
}

// rests reports whether f has a write lock on a part, and no lock call of late. t.mu is held.
func (t *Table) rests(f *file) bool {
	return sharesPages(f.list) && !time.Now().Before(f.keepFrom) && !f.unsure && !t.leaving &&
		!slices.ContainsFunc(f.list, filelock.Lock.OfClient)
}

// startKeeping reports whether f's delegation is kept, or is about to be taken.
func (t *Table) startKeeping(f *file) bool {
	t.mu.Lock()
	rests := t.rests(f)
	t.mu.Unlock()
	if !rests || t.o.WorthKeeping == nil || !t.o.WorthKeeping(f.ino) {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !f.kept && t.kept < maxKept && t.files[f.ino] == f {
		f.kept = true
		f.users++
		t.kept++
		t.o.Start(func(ctx context.Context) { t.keep(ctx, f) })
	}
	return f.kept
}

// keep holds f's delegation for as long as its locks rest and no other machine wants one.
func (t *Table) keep(ctx context.Context, f *file) {
	defer t.forget(f)
	for t.o.AwaitNoRival(ctx, f.ino) {
		if !t.delegateResting(ctx, f.ino) {
			break
		}
	}
	t.mu.Lock()
	f.keepPause = wait.Next(f.keepPause, 2*restTime, maxKeepPause)
	f.postpone(f.keepPause)
	t.mu.Unlock()
	if !t.o.Held(f.ino) {
		_ = t.returnOne(ctx, f.ino) // retryReports tries again
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	f.kept = false
	t.kept--
}

// delegateResting reports whether a file's locks still rest, under a delegation and without twins.
func (t *Table) delegateResting(ctx context.Context, ino honeyant.Ino) bool {
	ctx, cancel := context.WithTimeout(ctx, t.o.Deadline)
	defer cancel()
	f, err := t.enter(ctx, ino)
	if err != nil {
		return false
	}
	defer t.leave(f)
	t.mu.Lock()
	rests := t.rests(f)
	t.mu.Unlock()
	if !rests {
		return false
	}
	if !f.delegated {
		err = t.swap(ctx, f, true)
	}
	if err == nil && f.delegated && f.compares {
		err = t.writeBack(ctx, f, false) // the pages may lack what others wrote under their locks
	}
	return err == nil && f.delegated
}

// returnOrKeep is returnOne, unless the delegation is kept.
func (t *Table) returnOrKeep(ctx context.Context, ino honeyant.Ino) error {
	return t.returnUnless(ctx, ino, t.startKeeping)
}

// storeLoosened lets readers see the pages that were changed under locks which have ended. The
// caller holds f's turn.
func (t *Table) storeLoosened(ctx context.Context, f *file) error {
	if !f.loosened {
		return nil
	}
	if err := t.writeBack(ctx, f, false); err != nil {
		return err
	}
	return t.o.Commit(ctx, f.ino)
}

// onlyKept reports whether f's delegation has outlived the lease. The caller holds f's turn.
func (t *Table) onlyKept(f *file) bool {
	t.mu.Lock()
	kept := f.kept && f.delegated
	t.mu.Unlock()
	return kept && !t.o.Exclusive(f.ino)
}

// twinned lists the files that need twins. t.mu is held.
func (t *Table) twinned() (files []*file) {
	for _, f := range t.files {
		if !f.delegated && sharesPages(f.list) {
			files = append(files, f)
		}
	}
	return files
}

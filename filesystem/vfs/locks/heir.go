package locks

// The locks that nobody took from an expired session pass to the next one. A call may hold a file's
// turn while it waits for that session, so the file only notes its heir, and its next turn does the
// rest. Options.Changed hears of the heir at once: the leader has the locks under that name.

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// Pass notes that the leader has moved the locks on some files to a session that is not live yet.
func (t *Table) Pass(inos []honeyant.Ino, heir Session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, ino := range inos {
		if f := t.files[ino]; f != nil {
			f.heir = heir
			t.notify(ino, f.resumable())
		}
	}
	t.o.Start(func(ctx context.Context) { t.returnWhile(ctx, inos, t.returnOne, t.stays) })
}

// owner returns the session that has the file's locks at the leader. Table.mu is held.
func (f *file) owner() Session {
	if f.heir != nil {
		return f.heir
	}
	return f.session
}

// owned returns the list with the ID of that session. Table.mu is held.
func (f *file) owned() filelock.List {
	if f.heir == nil {
		return f.list
	}
	list := slices.Clone(f.list)
	for n := range list {
		list[n].Session = f.heir.ID()
	}
	return list
}

// changeSession puts a file under another session. Its locks are gone unless that is its heir. The
// caller holds f's turn and t.mu.
func (t *Table) changeSession(f *file, s Session) {
	switch {
	case f.heir == s:
		f.list = f.owned()
	case f.heir != nil && f.heir.ID() > s.ID(): // s has ended too, so the call fails
		return
	default:
		t.setDelegated(f, false)
		f.list, f.unsure, f.inherited = nil, false, false
		f.written.Store(false)
	}
	f.session, f.heir = s, nil
}

// owe leaves an unlock to the file's next turn. A close is not repeated, and the lock may outlive
// its session.
func (t *Table) owe(ino honeyant.Ino, give filelock.Lock) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.files[ino]; f != nil && !slices.Contains(f.owed, give) {
		f.owed = append(f.owed, give)
		t.startWatch()
	}
}

// unlockOwed makes those unlocks, before their owners can lock again. The caller holds f's turn.
func (t *Table) unlockOwed(f *file) {
	t.mu.Lock()
	owed := f.owed
	f.owed = nil
	t.mu.Unlock()
	for _, give := range owed {
		t.change(f, func() {
			changed, _ := f.list.Unlock(f.session.ID(), give) // its caller has had an error
			if changed {
				t.markUnsure(f)
			}
		})
	}
}

package lease

import "github.com/honeyant/honeyant"

// RecallAll returns a function to poll. Once the grace period is over, that function recalls all
// current exclusive leases, and then reports whether they have ended. It neither waits for silent
// sessions nor revokes their leases.
func (t *Table) RecallAll() (ended func() bool) {
	return t.RecallExclusive(func(OpenFile) bool { return true })
}

// HeldByOthers lists the inodes on which any session but own has the exclusive lease.
func (t *Table) HeldByOthers(own honeyant.SessionID) (files []OpenFile) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, held := range t.x.sessions {
		for f := range held {
			if id != own {
				files = append(files, f)
			}
		}
	}
	return files
}

// RecallExclusive is RecallAll for the matching inodes.
func (t *Table) RecallExclusive(match func(OpenFile) bool) (ended func() bool) {
	var recalled []*exclusive
	begun := false
	over := func(x *exclusive) bool {
		s := t.sessions[x.id]
		return !t.owns(x) || s == nil || t.lapsed(s)
	}
	return func() bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		if !begun && !t.grace {
			begun = true
			for _, held := range t.x.sessions {
				for _, x := range held {
					if match(x.file) && !over(x) && t.recallExclusive(x, false) {
						recalled = append(recalled, x)
					}
				}
			}
		}
		for len(recalled) > 0 && (over(recalled[0]) || !t.recallExclusive(recalled[0], false)) {
			recalled = recalled[1:]
		}
		return begun && len(recalled) == 0
	}
}

// RecallWhere recalls the shared leases on matching inodes, and reports whether there are any.
func (t *Table) RecallWhere(match func(OpenFile) bool) (found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for f, e := range t.inodes {
		for i := 0; i < len(e.holders) && match(f); i++ {
			t.recall(f, &e.holders[i], nil)
			found = true
		}
	}
	return found
}

// Any reports whether a matching inode may be open.
func (t *Opens) Any(match func(OpenFile) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for f := range t.by {
		if match(f) {
			return true
		}
	}
	for _, s := range t.lapsed {
		for f := range s.files {
			if match(f) {
				return true
			}
		}
	}
	return len(t.unknown) > 0
}

package locks

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Covers reports whether a program on this machine has a write lock on the bytes from first to
// last.
func (t *Table) Covers(ino honeyant.Ino, first, last uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.files[ino]
	return f != nil && slices.ContainsFunc(f.list, func(l meta.FileLock) bool { return l.Write && l.Start <= first && last <= l.End })
}

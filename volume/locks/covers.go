package locks

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Covers reports whether one write lock of a program on this machine covers the bytes from first to
// last, or did until an unlock that is under way.
func (t *Table) Covers(ino honeyant.Ino, first, last uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	covers := func(l meta.FileLock) bool { return l.Write && l.Start <= first && last <= l.End }
	f := t.files[ino]
	return f != nil && (slices.ContainsFunc(f.list, covers) || slices.ContainsFunc(f.released, covers))
}

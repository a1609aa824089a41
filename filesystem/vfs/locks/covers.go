package locks

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// Covers reports whether one write lock of a program on this machine covers the bytes from first to
// last, or did until an unlock that is under way.
func (t *Table) Covers(ino honeyant.Ino, first, last uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	covers := func(l filelock.Lock) bool { return l.Write && l.Start <= first && last <= l.End }
	f := t.files[ino]
	return f != nil && (slices.ContainsFunc(f.list, covers) || slices.ContainsFunc(f.released, covers))
}

// Conflicts returns all locks of this machine that are in the way of want.
func (t *Table) Conflicts(ino honeyant.Ino, want filelock.Lock) (all filelock.List) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.files[ino]
	if f == nil {
		return nil
	}
	for _, l := range f.list {
		_, there, _ := filelock.List{l}.Conflict(l.Session, want) // none for an invalid lock
		if there {
			all = append(all, l)
		}
	}
	return all
}

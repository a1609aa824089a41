package fence

// A machine may lose some locks and keep others. A lock stays only if its holders can go on as if
// nothing had happened: none of them is fenced, and nothing that they wrote is set aside.

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// Spoils reports whether a fenced descriptor can write to a file, or may have a lock on it.
func (t *Table) Spoils(ino honeyant.Ino) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.byFile[ino], func(d *Descriptor) bool { return d.Writes || len(d.owners) > 0 })
}

// Locks returns the files that the authors had locked. many means that they had too many to list.
// unknown means that one author is Unknown.
func (a Authors) Locks() (files []honeyant.Ino, many, unknown bool) {
	for _, by := range a {
		switch {
		case by.unknown():
			unknown = true
		case by.lock == anyLock:
			many = true
		case by.lock != 0:
			files = append(files, by.lock)
		}
	}
	return files, many, unknown
}

// Known returns the list without Unknown.
func (a Authors) Known() Authors { return slices.DeleteFunc(slices.Clone(a), author.unknown) }

func (by author) unknown() bool { return by.lock == anyLock && by.number == 0 }

// ClearWriters returns a function that counts the descriptors which can write to a file, and which
// no barred process can have mapped. Call it after Lose. The function may read /proc, and is not
// safe for concurrent use.
func (t *Table) ClearWriters() func(honeyant.Ino) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	j, writers := t.newJudge(nil), map[honeyant.Ino][]file{}
	for d := range t.open {
		if d.Writes && d.State() == Clear && d.Users.Opener != 0 {
			writers[d.Ino] = append(writers[d.Ino], fileOf(d))
		}
	}
	return func(ino honeyant.Ino) int {
		if slices.ContainsFunc(writers[ino], func(f file) bool { return j.barsDescriptor(f, Users{}) }) {
			return 0
		}
		return len(writers[ino])
	}
}

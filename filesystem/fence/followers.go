package fence

// A closed file may go to /.conflicts when its program has long seen success, and has no descriptor
// left to be told through. What announces that file, or removes its predecessor, must not arrive
// without it. Such changes come from its followers: the writer, or the script that ran a writer
// which has ended, with the commands that they have started since. The changes that they have made
// are set aside, and their next one fails. They are not fenced, since they may take the lock again.

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// warnFor is how long the next change fails if the head is outside the writer's process group. That
// is a supervisor or a person's shell, whose later commands have nothing to do with the file.
const warnFor = time.Minute

// Followers are those of some files, by the process at the head of each family.
type Followers map[uint32]*family

type family struct {
	head   *ancestry
	since  uint64            // the number of the earliest such file's last write
	elders map[uint32]uint64 // as in standing
	seen   uint64            // when its writer was, as in ancestry
	brief  bool              // see warnFor
	until  time.Time         // of a brief warning
}

// AddFollowers adds those of a file with the given authors. If it is still open, only those that
// have ended count. It reads /proc: hold no lock.
func (t *Table) AddFollowers(all Followers, of Authors, open bool) {
	standings := t.standings.load()
	for _, by := range of {
		if by.process == nil || all.of(by) != nil || open && by.process.lives() {
			continue
		}
		head := by.process
		for head.parent != nil && head.parent.session == head.session && !head.lives() {
			head = head.parent
		}
		if spared(head.id, standings) {
			continue
		}
		f := newFamily(head, by.number, by.process.seen)
		f.brief = head.group != by.process.group
		all.add(f)
	}
}

func newFamily(head *ancestry, since, seen uint64) *family {
	return &family{head: head, since: since, seen: seen, elders: childrenBefore(head.id, seen)}
}

// over reports whether a brief warning has run out.
func (f *family) over() bool { return f.brief && time.Now().After(f.until) }

// add enters a family, and widens it by one with the same head.
func (all Followers) add(f *family) {
	if known := all[f.head.id]; known != nil {
		f.since = min(f.since, known.since)
		f.seen = min(f.seen, known.seen)
		f.brief = f.brief && known.brief
		maps.DeleteFunc(f.elders, func(id uint32, _ uint64) bool { return known.elders[id] == 0 })
	}
	all[f.head.id] = f
}

// of returns the family in which a change follows a file, or nil.
func (all Followers) of(by author) *family {
	var child *ancestry
	for p := by.process; p != nil; child, p = p, p.parent {
		if f := all[p.id]; f != nil && by.number >= f.since && f.elders[child.pid()] == 0 {
			return f
		}
	}
	return nil
}

// Made reports whether a follower made a change after its file. It takes no lock.
func (all Followers) Made(change Authors) bool {
	return slices.ContainsFunc(change, func(by author) bool { return all.of(by) != nil })
}

// warnings are the followers that no call has told yet. Safe for concurrent use.
type warnings struct {
	any atomic.Bool
	mu  sync.Mutex
	due Followers
	got []told // the processes whose change has failed, the latest last
}

// Warn makes the next change of each family fail. Hold no lock.
func (t *Table) Warn(all Followers) {
	w := &t.warnings
	w.mu.Lock()
	if w.due == nil {
		w.due = Followers{}
	}
	for _, f := range all {
		f.until = time.Now().Add(warnFor)
		w.due.add(f)
	}
	w.any.Store(len(w.due) > 0)
	w.mu.Unlock()
	t.passWarnings(func(*ancestry) bool { return true })
}

// passWarnings gives the warnings of the chosen heads, if these have ended, to their scripts.
func (t *Table) passWarnings(chosen func(head *ancestry) bool) {
	w := &t.warnings
	w.mu.Lock()
	due := slices.Collect(maps.Values(w.due))
	w.mu.Unlock()
	for _, f := range due {
		if !chosen(f.head) || f.head.lives() {
			continue
		}
		var heir *family
		if script := answerable(f.head, t.standings.load()); !f.brief && script.lives() {
			heir = newFamily(script, f.since, f.seen)
		}
		w.replace(f, heir)
	}
}

// replace ends a warning that is still due. heir may be nil.
func (w *warnings) replace(f, heir *family) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.due[f.head.id] != f {
		return
	}
	delete(w.due, f.head.id)
	if heir != nil {
		w.due.add(heir)
	}
}

// related reports whether the process or an ancestor has the ID or the process group of another.
func (a *ancestry) related(to *ancestry) bool {
	return a != nil && (a.id == to.id || a.group == to.group || a.parent.related(to))
}

// TakeWarning reports, once for each family, that a thread's change must fail. Hold no lock.
func (t *Table) TakeWarning(thread uint32) bool {
	if !t.warnings.any.Load() {
		return false
	}
	p := t.families.of(thread, maxAncestors)
	t.passWarnings(p.related)
	if !t.endWarning(p) {
		return false
	}
	t.warnings.noteTold(p)
	return true
}

// Told notes that a fence has refused a thread's call, which is warning enough. Hold no lock.
func (t *Table) Told(thread uint32) {
	if t.warnings.any.Load() {
		t.endWarning(t.families.of(thread, maxAncestors))
	}
}

// ToldThrough is Told for the opener of a descriptor.
func (t *Table) ToldThrough(d *Descriptor) {
	t.mu.Lock()
	opener := d.Users.Opener
	t.mu.Unlock()
	t.Told(opener)
}

// endWarning reports whether a process's family had one.
func (t *Table) endWarning(p *ancestry) bool {
	w := &t.warnings
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.due, func(_ uint32, f *family) bool { return f.over() })
	f := w.due.of(author{process: p, number: t.changes.Load()})
	if f != nil {
		delete(w.due, f.head.id)
	}
	w.any.Store(len(w.due) > 0)
	return f != nil
}

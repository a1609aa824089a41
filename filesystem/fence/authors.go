package fence

import (
	"cmp"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// Authors are the programs that made a change, and the locks on which they may have relied. That is
// decided when they make it: by the time a lock or a name is lost, they may have ended. Nil means
// none. A list is never modified.
type Authors []author

type author struct {
	process *ancestry    // nil: unknown
	lock    honeyant.Ino // a file on which it or an ancestor held a lock; 0: none
	number  uint64       // of its last change; rises with each
	free    bool         // no lock was in use on the machine
	first   uint64       // if set, it stands for any process with a change from this number on
}

// anyLock stands for more than maxLocks files, or an unknown one.
const anyLock = ^honeyant.Ino(0)

const maxLocks = 8

// maxAuthors bounds a list. In a longer one, a single entry stands for many.
const maxAuthors = 64

// Unknown may have relied on any lock.
var Unknown = Authors{{lock: anyLock}}

// With returns the union of two lists.
func (a Authors) With(more Authors) Authors {
	for _, one := range more {
		n := slices.IndexFunc(a, func(other author) bool {
			return other.lock == one.lock && other.free == one.free && other.process.pid() == one.process.pid()
		})
		switch {
		case n < 0:
			a = append(slices.Clip(a), one)
		case a[n].number >= one.number:
		case len(a) == 1 && len(more) == 1:
			a = more
		default:
			a = slices.Clone(a)
			a[n] = one
		}
	}
	if len(a) > maxAuthors {
		a = a.merge(author{free: true})
	}
	if len(a) > maxAuthors {
		a = a.merge(author{lock: anyLock})
	}
	return a
}

// merge returns the list with one entry in the place of the authors that are as free as that.
func (a Authors) merge(crowd author) (rest Authors) {
	for _, by := range a {
		if by.free != crowd.free {
			rest = append(rest, by)
		} else if by.number != 0 {
			first := cmp.Or(by.first, by.number)
			crowd.first = min(cmp.Or(crowd.first, first), first)
			crowd.number = max(crowd.number, by.number)
		}
	}
	return append(rest, crowd)
}

// Under reports whether any of the authors held a lock on a file, or else whether one is unknown.
func (a Authors) Under(ino honeyant.Ino) (held, unknown bool) {
	for _, by := range a {
		held = held || by.lock == ino
		unknown = unknown || by.lock == anyLock
	}
	return held, unknown && !held
}

// AuthorOf returns the author of a change that a thread makes now. named means that this or an
// earlier change of a name is unconfirmed. Without that, a lock or a loser, nobody needs to know.
// Otherwise it reads /proc once a second for each thread. Hold no lock.
func (t *Table) AuthorOf(thread uint32, named bool) Authors {
	if thread == 0 {
		return Unknown
	}
	if !named && t.locking.Load() == 0 && !t.standings.losers.Load() {
		return nil
	}
	by := author{process: t.families.of(thread, maxAncestors), number: t.changes.Add(1), free: t.locking.Load() == 0}
	switch {
	case by.process == nil && by.free:
		return nil
	case by.process == nil:
		return Unknown
	case by.free:
		return Authors{by}
	}
	var all Authors
	for _, ino := range t.lockedBy(by.process) {
		by.lock = ino
		all = append(all, by)
	}
	if all == nil {
		return Authors{by}
	}
	return all
}

// lockedBy returns the files on which a process or an ancestor holds a lock now, or just anyLock.
func (t *Table) lockedBy(p *ancestry) (files []honeyant.Ino) {
	var few [maxLocks]request
	asked, complete := t.askedBy(p, few[:0])
	for _, r := range asked {
		whole := filelock.Lock{Kind: r.kind, Owner: r.id, End: math.MaxInt64}
		if !slices.Contains(files, r.ino) && len(t.Own(r.ino, whole)) > 0 {
			files = append(files, r.ino)
		}
	}
	if !complete || len(files) > maxLocks {
		return []honeyant.Ino{anyLock}
	}
	return files
}

// request says that an owner has asked for a lock on a file.
type request struct {
	ino honeyant.Ino
	owner
}

// maxRequests bounds the work for one change.
const maxRequests = 64

// askedBy appends the requests through the descriptors of a process and its ancestors, unless they
// are too many.
func (t *Table) askedBy(p *ancestry, asked []request) (_ []request, complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ; p != nil; p = p.parent {
		for d := range t.lockers[p.id] {
			if max(len(t.lockers[p.id]), len(asked)+len(d.owners)) > maxRequests {
				return nil, false
			}
			for _, o := range d.owners {
				asked = append(asked, request{d.Ino, o})
			}
		}
	}
	return asked, true
}

// Relied returns a function that reports whether authors relied on a lock on one of the files.
// Call it after Lose. The function may read /proc, and is not safe for concurrent use.
func (t *Table) Relied(lost map[honeyant.Ino]bool) func(Authors) bool {
	t.mu.Lock()
	j := t.newJudge(nil)
	t.mu.Unlock()
	relied := func(by author) bool {
		if by.free {
			return false
		}
		if lost[by.lock] || by.lock == anyLock && len(lost) > 0 {
			return true
		}
		for p := by.process; p != nil; p = p.parent {
			if j.bars(p.id) { // it may have inherited the lock from a process that has ended
				return true
			}
		}
		return false
	}
	return func(all Authors) bool { return slices.ContainsFunc(all, relied) }
}

// noteLockers notes the processes of a descriptor through which a lock is asked for.
func (t *Table) noteLockers(d *Descriptor, u Users) {
	now := []uint32{t.families.of(u.Opener, maxAncestors).pid(), t.families.of(u.Locker, maxAncestors).pid()}
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, open := t.open[d]; !open {
		return
	}
	if d.lockers != nil {
		now[0] = d.lockers[0] // the thread that opened it may have ended since
	}
	t.locking.Add(1)
	t.forgetLockers(d)
	d.lockers = now
	for _, id := range now {
		if t.lockers[id] == nil {
			t.lockers[id] = map[*Descriptor]struct{}{}
		}
		t.lockers[id][d] = struct{}{}
	}
}

// forgetLockers undoes noteLockers. t.mu is held.
func (t *Table) forgetLockers(d *Descriptor) {
	if d.lockers == nil {
		return
	}
	for _, id := range d.lockers {
		delete(t.lockers[id], d)
		if len(t.lockers[id]) == 0 {
			delete(t.lockers, id)
		}
	}
	d.lockers = nil
	t.locking.Add(-1)
}

// UnknownThreadKey is the context key for whether (bool) a call may be that of any program.
type UnknownThreadKey struct{}

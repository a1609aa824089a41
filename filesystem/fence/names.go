package fence

import (
	"maps"
	"math"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// A name that was made or removed late may have been a lock, which another machine has won. The
// loser and its descendants then change nothing more. A name has no descriptor to close, so this
// lasts until the process ends. A command that has ended passes it to the script that ran it.

// processState is what is known of a process that has lost a name, or is never fenced for one.
type processState struct {
	server bool
	since  uint64   // the number of the change that lost
	found  uint64   // the number of the last change before that was known
	dir    *os.File // its directory in /proc, which no later process with its ID shares; nil: ended

	// When it was found ended, as the number of the last change and as a time.
	until uint64
	ended time.Time

	// If it only answers for a command: its children from before, which cannot have relied on
	// that. Each is spared up to the number of a change. Never modified.
	elders map[uint32]uint64
}

// whileAlive is the number up to which an elder is spared that has not ended.
const whileAlive = math.MaxUint64

// keepEnded is how long a loser that has ended is remembered. Its bytes may be on their way.
const keepEnded = time.Hour

// processStates holds the state of each process. Safe for concurrent use.
type processStates struct {
	losers atomic.Bool                             // there has been one
	all    atomic.Pointer[map[uint32]processState] // replaced as a whole
	mu     sync.Mutex                              // held to replace it, and to use a dir
}

func (s *processStates) load() map[uint32]processState {
	if all := s.all.Load(); all != nil {
		return *all
	}
	return nil
}

// LoseNames fences the authors of changes whose names another machine has won. It returns the
// processes that are fenced, and the files that have newly fenced descriptors. Hold no lock.
func (t *Table) LoseNames(changes []Authors) (processes []uint32, fenced []honeyant.Ino) {
	t.updateProcessStates(func(all map[uint32]processState) {
		now := t.changes.Load()
		for _, by := range slices.Concat(changes...) {
			if by.process == nil {
				continue
			}
			p := answerable(by.process, all)
			if spared(p.id, all) || p != by.process && slices.Contains(processes, p.id) {
				continue
			}
			if !slices.Contains(processes, p.id) {
				processes = append(processes, p.id)
			}
			s := all[p.id]
			if s.dir == nil && s.found != now {
				s = processState{since: by.number, found: now, until: now, ended: time.Now(), dir: p.open()}
			}
			s.elders = nil
			if p != by.process {
				s.elders = childrenBefore(p.id, by.process.seen)
			}
			if before := all[p.id]; before.dir != nil { // a second loss spares no more than the first
				maps.DeleteFunc(s.elders, func(id uint32, _ uint64) bool { return before.elders[id] != whileAlive })
			}
			all[p.id] = s
		}
	})
	if len(processes) == 0 {
		return nil, nil
	}
	t.standings.losers.Store(true)
	return processes, t.shutWriters()
}

// answerable returns the process that may go on as if it had the name: the author, or else its
// nearest living ancestor in the same process group and of the same user. That leaves out servers
// whose workers change their user. Nor is it a login shell, or the first process of a container.
func answerable(p *ancestry, all map[uint32]processState) *ancestry {
	for p.parent != nil && !p.init && !spared(p.id, all) && !p.lives() {
		up := p.parent
		if up.group != p.group || up.user != p.user || up.init || spared(up.id, all) || statOf(up.id).LeadsTerminal {
			break
		}
		p = up
	}
	return p
}

// childrenBefore returns the living children of a process that had started before a time.
func childrenBefore(parent uint32, limit uint64) map[uint32]uint64 {
	children := map[uint32]uint64{}
	all, _ := proc.All() // without it none is spared
	for _, id := range all {
		if p := readProcess(uint32(id)); p == nil || p.parent != parent {
			continue
		}
		if start := statOf(uint32(id)).Start; start != 0 && start < limit {
			children[uint32(id)] = whileAlive
		}
	}
	return children
}

// spared reports whether a process works for others, who would all be fenced with it for good.
func spared(id uint32, all map[uint32]processState) bool {
	return int(id) == os.Getpid() || all[id].server
}

// shutWriters fences the losers' descriptors that can write, since writes through a mapping name no
// thread. It also starts a new era, in which writes that have passed their check repeat it.
func (t *Table) shutWriters() (fenced []honeyant.Ino) {
	t.mu.Lock()
	openers := map[*Descriptor]uint32{}
	for d := range t.open {
		if d.Writes {
			openers[d] = d.Users.Opener
		}
	}
	t.mu.Unlock()
	maps.DeleteFunc(openers, func(_ *Descriptor, thread uint32) bool { return !t.BarsChanges(thread) })
	return tell(t.lose(func(d *Descriptor) State {
		if openers[d] == 0 || d.State() != Clear {
			return Clear
		}
		return Fenced
	}))
}

// NameLost reports whether a change was made by a loser or its descendants, after the change that
// lost. It reads no /proc, and takes no lock.
func (t *Table) NameLost(by Authors) bool {
	if !t.standings.losers.Load() {
		return false
	}
	all := t.standings.load()
	return slices.ContainsFunc(by, func(one author) bool { return one.followsLoss(all) })
}

func (by author) followsLoss(all map[uint32]processState) bool {
	if by.first != 0 { // any loser may be among them
		for _, s := range all {
			if by.number > s.since && by.first <= s.found {
				return true
			}
		}
	}
	var child *ancestry
	for p := by.process; p != nil && !all[p.id].server; child, p = p, p.parent {
		s, lost := all[p.id]
		// The first process is the ancestor of all, so it is fenced alone.
		exempt := child != nil && (p.init || by.number <= s.elders[child.id])
		if lost && !exempt && by.number > s.since && (s.dir != nil || by.number <= s.until) {
			return true
		}
	}
	return false
}

// LoserWrote is NameLost for bytes of a file. Writes through a mapping name no thread, so those of
// unknown authors count if a fenced descriptor can write to the file. It reads no /proc.
func (t *Table) LoserWrote(ino honeyant.Ino, by Authors) bool {
	if !t.standings.losers.Load() {
		return false
	}
	_, writes := t.OnFile(ino)
	unknown := func(one author) bool { return one.process == nil && !one.free }
	return writes && slices.ContainsFunc(by, unknown) || t.NameLost(by)
}

// BarsChanges reports whether a thread's process or one of its ancestors has lost a name. Hold no
// lock.
func (t *Table) BarsChanges(thread uint32) bool {
	if !t.standings.losers.Load() || !t.NameLost(t.AuthorOf(thread, true)) {
		return false
	}
	t.updateProcessStates(func(map[uint32]processState) {}) // another process may have that ID by now
	return t.NameLost(t.AuthorOf(thread, true))
}

// Serves notes that a thread's process works for many users, and ends its fence for a name. It is
// not fenced for one again.
func (t *Table) Serves(thread uint32) {
	p := t.families.of(thread, maxAncestors)
	if p == nil {
		return
	}
	t.updateProcessStates(func(all map[uint32]processState) {
		dir := all[p.id].dir
		if dir == nil {
			dir = p.open()
		}
		if dir != nil {
			all[p.id] = processState{server: true, dir: dir}
		}
	})
}

// updateProcessStates notes which processes have ended, and then lets change edit the table.
func (t *Table) updateProcessStates(change func(map[uint32]processState)) {
	t.standings.mu.Lock()
	defer t.standings.mu.Unlock()
	all := map[uint32]processState{}
	for id, s := range t.standings.load() {
		if s.dir != nil && unix.Faccessat(int(s.dir.Fd()), "status", unix.F_OK, 0) != nil {
			_ = s.dir.Close() // it was only read
			s.dir = nil
			s.until = t.changes.Load()
			s.ended = time.Now()
		}
		s.elders = maps.Clone(s.elders)
		for elder, until := range s.elders {
			if until == whileAlive && readProcess(elder) == nil {
				s.elders[elder] = t.changes.Load()
			}
		}
		if s.dir != nil || !s.server && time.Since(s.ended) < keepEnded {
			all[id] = s
		}
	}
	change(all)
	t.standings.all.Store(&all)
}

// lives reports whether the process has not ended. After a long silence, another may have its ID.
func (a *ancestry) lives() bool {
	p := readProcess(a.id)
	return p != nil && p.id == a.id && statOf(a.id).Start <= a.seen
}

// open returns the process's directory in /proc, or nil if it has ended.
func (a *ancestry) open() *os.File {
	if !a.lives() {
		return nil
	}
	dir, _ := os.Open(string(proc.Of(a.id))) // it may have ended meanwhile
	return dir
}

// Process returns the ID of the process that made a change of a name, or 0.
func (a Authors) Process() uint32 {
	if len(a) == 0 {
		return 0
	}
	return a[0].process.pid()
}

// Ended reports whether that process is known, and has ended. It reads /proc: hold no lock.
func (a Authors) Ended() bool { return a.Process() != 0 && !a[0].process.lives() }

// Alone returns that author, which must be known, without the script that would answer for it.
func (a Authors) Alone() Authors {
	by, p := a[0], *a[0].process
	p.parent = nil
	by.process = &p
	return Authors{by}
}

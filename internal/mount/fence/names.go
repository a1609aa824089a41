package fence

import (
	"maps"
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

// standing is what is known of a process that has lost a name, or is never fenced for one.
type standing struct {
	server bool
	since  uint64   // the number of the change that lost
	dir    *os.File // its directory in /proc, which no later process with its ID shares; nil: ended

	// When it was found ended, as the number of the last change and as a time.
	until uint64
	ended time.Time
}

// initProcess is the ancestor of all. So it is fenced only for its own calls, and alone.
const initProcess = 1

// keepEnded is how long a loser that has ended is remembered. Its bytes may be on their way.
const keepEnded = time.Hour

// standings are those of all processes. Safe for concurrent use.
type standings struct {
	losers atomic.Bool                         // there has been one
	all    atomic.Pointer[map[uint32]standing] // replaced as a whole
	mu     sync.Mutex                          // held to replace it, and to use a dir
}

func (s *standings) load() map[uint32]standing {
	if all := s.all.Load(); all != nil {
		return *all
	}
	return nil
}

// LoseNames fences the authors of changes whose names another machine has won. It returns the
// processes that are fenced, and the files that have newly fenced descriptors. Hold no lock.
func (t *Table) LoseNames(changes []Authors) (processes []uint32, fenced []honeyant.Ino) {
	t.updateStandings(func(all map[uint32]standing) {
		for _, by := range slices.Concat(changes...) {
			if by.process == nil {
				continue
			}
			p := answerable(by.process, all)
			if spared(p.id, all) || slices.Contains(processes, p.id) {
				continue
			}
			processes = append(processes, p.id)
			if all[p.id].dir == nil {
				all[p.id] = standing{since: by.number, until: t.changes.Load(), ended: time.Now(), dir: p.open()}
			}
		}
	})
	if len(processes) == 0 {
		return nil, nil
	}
	t.standings.losers.Store(true)
	return processes, t.shutWriters()
}

// answerable returns the process that may go on as if it had the name: the author, or else its
// nearest living ancestor in the same process group and of the same user. That leaves out login
// shells, and servers whose workers change their user.
func answerable(p *ancestry, all map[uint32]standing) *ancestry {
	for p.parent != nil && !spared(p.id, all) && !p.lives() {
		up := p.parent
		if up.group != p.group || up.user != p.user || up.id == initProcess || spared(up.id, all) {
			break
		}
		p = up
	}
	return p
}

// spared reports whether a process works for others, who would all be fenced with it for good.
func spared(id uint32, all map[uint32]standing) bool {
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
	return slices.ContainsFunc(by, func(one author) bool {
		for p := one.process; p != nil && !all[p.id].server; p = p.parent {
			s, lost := all[p.id]
			if p.id == initProcess && p != one.process {
				break
			}
			if lost && one.number > s.since && (s.dir != nil || one.number <= s.until) {
				return true
			}
		}
		return false
	})
}

// BarsChanges reports whether a thread's process or one of its ancestors has lost a name. Hold no
// lock.
func (t *Table) BarsChanges(thread uint32) bool {
	if !t.standings.losers.Load() || !t.NameLost(t.AuthorOf(thread)) {
		return false
	}
	t.updateStandings(func(map[uint32]standing) {}) // another process may have that ID by now
	return t.NameLost(t.AuthorOf(thread))
}

// Serves notes that a thread's process works for many users, and ends its fence for a name. It is
// not fenced for one again.
func (t *Table) Serves(thread uint32) {
	p := t.families.of(thread, maxAncestors)
	if p == nil {
		return
	}
	t.updateStandings(func(all map[uint32]standing) {
		dir := all[p.id].dir
		if dir == nil {
			dir = p.open()
		}
		if dir != nil {
			all[p.id] = standing{server: true, dir: dir}
		}
	})
}

// updateStandings notes which processes have ended, and then lets change edit the table.
func (t *Table) updateStandings(change func(map[uint32]standing)) {
	t.standings.mu.Lock()
	defer t.standings.mu.Unlock()
	all := map[uint32]standing{}
	for id, s := range t.standings.load() {
		if s.dir != nil && unix.Faccessat(int(s.dir.Fd()), "status", unix.F_OK, 0) != nil {
			_ = s.dir.Close() // it was only read
			s.dir = nil
			s.until = t.changes.Load()
			s.ended = time.Now()
		}
		if s.dir != nil || !s.server && time.Since(s.ended) < keepEnded {
			all[id] = s
		}
	}
	change(all)
	t.standings.all.Store(&all)
}

// lives reports whether the process has not ended.
func (a *ancestry) lives() bool {
	p := readProcess(a.id)
	return p != nil && p.id == a.id
}

// open returns the process's directory in /proc, or nil if it has ended.
func (a *ancestry) open() *os.File {
	if !a.lives() {
		return nil
	}
	dir, _ := os.Open(string(proc.Of(a.id))) // it may have ended meanwhile
	return dir
}

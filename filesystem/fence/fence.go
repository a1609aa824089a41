package fence

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// ErrStalePages refuses mapped pages that outlived the lock under which they were changed.
var ErrStalePages = errors.New("it was changed through a mapping, under a lock that the machine lost while it was silent; see `honeyant losses`")

// State is how a lost lock concerns a descriptor.
type State uint32

// The states. A descriptor only moves down the list.
const (
	Clear    State = iota
	Fenced         // its program lost a lock
	LostLock       // that lock was taken through it, or it writes in a tree that was taken away
)

// Users are the threads that are known to have a descriptor; 0: unknown.
type Users struct{ Opener, Locker uint32 }

// Descriptor is an open file description on a mount. Set the exported fields before Table.Add.
type Descriptor struct {
	Ino    honeyant.Ino
	Device uint64 // st_dev of the mount
	Writes bool
	Users  Users // guarded by Table.mu after Add
	// OnFence is called, without a lock, when the descriptor's state has changed.
	OnFence func()

	state   atomic.Uint32
	owners  []owner  // of locks asked for through it; guarded by Table.mu
	lockers []uint32 // the processes of Users, once a lock was asked for; guarded by Table.mu
}

type owner struct {
	kind filelock.Kind
	id   uint64
}

// State returns the descriptor's state.
func (d *Descriptor) State() State { return State(d.state.Load()) }

// Table has the descriptors of a volume. The zero Table is empty. Safe for concurrent use.
type Table struct {
	// Own returns the locks that the owner of like has in its range. Set it before any is asked
	// for. It is called without a lock.
	Own func(ino honeyant.Ino, like filelock.Lock) filelock.List

	era      atomic.Uint64
	fenced   atomic.Int64  // descriptors that are not Clear
	locking  atomic.Int64  // descriptors with lockers
	changes  atomic.Uint64 // numbers the authors
	families families

	standings processStates
	warnings  warnings

	judging sync.RWMutex // held by Lose, so that it misses no descriptor; taken before mu

	mu      sync.Mutex // guards what follows; never held while /proc is read
	open    map[*Descriptor]struct{}
	byFile  map[honeyant.Ino][]*Descriptor      // the fenced ones
	cleared map[uint32]time.Time                // threads found not to be barred in this era, and when
	lockers map[uint32]map[*Descriptor]struct{} // by process: its descriptors of files that it locks
}

const (
	// clearedFor bounds how long a verdict is kept, because thread numbers are used again.
	clearedFor = time.Second
	maxCleared = 4096
)

// Era changes with each Lose and Shut. A verdict of Bars holds only in the era that it was made in.
func (t *Table) Era() uint64 { return t.era.Load() }

// Any reports whether any descriptor is fenced.
func (t *Table) Any() bool { return t.fenced.Load() > 0 }

// Add enters a descriptor that was just opened. It is fenced if its opener is barred.
func (t *Table) Add(d *Descriptor) {
	t.judging.RLock()
	defer t.judging.RUnlock()
	state := Clear
	if t.Bars(d.Users.Opener) {
		state = Fenced
	}
	t.Resume(d, state)
}

// Resume enters a descriptor in the state that an earlier daemon noted.
func (t *Table) Resume(d *Descriptor, state State) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open, t.byFile = map[*Descriptor]struct{}{}, map[honeyant.Ino][]*Descriptor{}
		t.lockers = map[uint32]map[*Descriptor]struct{}{}
	}
	t.open[d] = struct{}{}
	t.raise(d, state)
}

// Remove takes a closed descriptor out.
func (t *Table) Remove(d *Descriptor) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, open := t.open[d]; open && d.State() != Clear {
		t.fenced.Add(-1)
		t.byFile[d.Ino] = slices.DeleteFunc(t.byFile[d.Ino], func(other *Descriptor) bool { return other == d })
		if len(t.byFile[d.Ino]) == 0 {
			delete(t.byFile, d.Ino)
		}
	}
	t.forgetLockers(d)
	delete(t.open, d)
}

// raise reports whether it changed the state of a descriptor. t.mu is held.
func (t *Table) raise(d *Descriptor, to State) bool {
	if _, open := t.open[d]; !open || to <= d.State() {
		return false
	}
	if State(d.state.Swap(uint32(to))) == Clear {
		t.fenced.Add(1)
		t.byFile[d.Ino] = append(t.byFile[d.Ino], d)
	}
	return true
}

// Locking notes that a lock is asked for through a descriptor. It returns the descriptor's users.
func (t *Table) Locking(d *Descriptor, l filelock.Lock) Users {
	t.mu.Lock()
	known := d.lockers != nil && (l.PID == 0 || l.PID == d.Users.Locker)
	if o := (owner{l.Kind, l.Owner}); !slices.Contains(d.owners, o) {
		d.owners = append(d.owners, o)
	}
	if l.PID != 0 {
		d.Users.Locker = l.PID
	}
	users := d.Users
	t.mu.Unlock()
	if !known {
		t.noteLockers(d, users)
	}
	return users
}

// Closing notes that a process has closed its copy of a descriptor, which ends its POSIX locks.
func (t *Table) Closing(d *Descriptor, id uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	d.owners = slices.DeleteFunc(d.owners, func(o owner) bool { return o == owner{filelock.Posix, id} })
}

// OnFile reports whether a file has a fenced descriptor, and whether one of them can write.
func (t *Table) OnFile(ino honeyant.Ino) (fenced, writes bool) {
	if !t.Any() {
		return false, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.byFile[ino]
	return len(all) > 0, slices.ContainsFunc(all, func(d *Descriptor) bool { return d.Writes })
}

// Bars reports whether a thread's process is barred. Thread 0 is unknown, and never is.
func (t *Table) Bars(thread uint32) bool {
	if thread == 0 || !t.Any() {
		return false
	}
	t.mu.Lock()
	if time.Since(t.cleared[thread]) < clearedFor {
		t.mu.Unlock()
		return false
	}
	era, j := t.Era(), t.newJudge(nil)
	t.mu.Unlock()
	if j.bars(thread) {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cleared == nil || len(t.cleared) >= maxCleared {
		t.cleared = map[uint32]time.Time{}
	}
	if era == t.Era() {
		t.cleared[thread] = time.Now()
	}
	return false
}

// Lose fences what relied on locks that are gone. With a device, only locks taken through that
// mount count. It returns the files that have newly fenced descriptors, and those of locks that
// were taken through no descriptor.
func (t *Table) Lose(locks map[honeyant.Ino]filelock.List, device uint64) (fenced, unclaimed []honeyant.Ino) {
	left := maps.Clone(locks)
	changed := t.lose(func(d *Descriptor) State {
		owns := func(l filelock.Lock) bool { return slices.Contains(d.owners, owner{l.Kind, l.Owner}) }
		if device != 0 && device != d.Device || !slices.ContainsFunc(locks[d.Ino], owns) {
			return Clear
		}
		delete(left, d.Ino)
		return LostLock
	})
	return tell(changed), slices.Collect(maps.Keys(left))
}

// Shut puts the descriptors that can write to the given files into the given states. It returns
// the files that have newly fenced descriptors.
func (t *Table) Shut(files map[honeyant.Ino]State) (fenced []honeyant.Ino) {
	return tell(t.lose(func(d *Descriptor) State {
		if !d.Writes || files[d.Ino] <= d.State() {
			return Clear
		}
		return files[d.Ino]
	}))
}

func tell(changed map[*Descriptor]bool) (fenced []honeyant.Ino) {
	for d := range changed {
		d.OnFence()
		fenced = append(fenced, d.Ino)
	}
	return fenced
}

// lose raises each descriptor to the state that verdict returns under t.mu. It then fences the
// other descriptors of barred processes.
func (t *Table) lose(verdict func(*Descriptor) State) (changed map[*Descriptor]bool) {
	t.judging.Lock()
	defer t.judging.Unlock()
	changed = map[*Descriptor]bool{}
	t.mu.Lock()
	others := map[*Descriptor]Users{}
	for d := range t.open {
		switch to := verdict(d); {
		case to != Clear:
			t.raise(d, to)
			changed[d] = true
		case d.State() == Clear:
			others[d] = d.Users
		}
	}
	j := t.newJudge(changed)
	t.mu.Unlock()
	maps.DeleteFunc(others, func(d *Descriptor, u Users) bool { return !j.barsDescriptor(fileOf(d), u) })
	t.mu.Lock()
	defer t.mu.Unlock()
	for d := range others {
		if t.raise(d, Fenced) {
			changed[d] = true
		}
	}
	t.cleared = nil
	t.era.Add(1)
	return changed
}

// newJudge copies what a judge needs; fresh are the descriptors that lose their locks now. t.mu is
// held.
func (t *Table) newJudge(fresh map[*Descriptor]bool) *judge {
	j := &judge{clear: map[file][]Users{}, processes: map[uint32]*process{}}
	for _, all := range t.byFile {
		for _, d := range all {
			if d.State() == LostLock {
				j.locks = append(j.locks, lostLock{fileOf(d), d.Users, fresh[d]})
				j.clear[fileOf(d)] = nil
			}
		}
	}
	if len(j.locks) == 0 {
		return j
	}
	for d := range t.open {
		if users, locked := j.clear[fileOf(d)]; locked && d.State() == Clear {
			j.clear[fileOf(d)] = append(users, d.Users)
		}
	}
	return j
}

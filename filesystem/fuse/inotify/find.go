package inotify

import (
	"cmp"
	"maps"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// Watch is the sum of the watches on one inode.
type Watch struct {
	Mask uint32
	// OnlyMoves means that one of them learns of new files only by IN_MOVED_TO.
	OnlyMoves bool
	// NoMoves means that one of them hears of names that come or go, but not if they move.
	NoMoves bool
	// By lists, in order, the processes that have them, and their users. It must not be changed.
	By []Watcher
}

// Watcher is a process, or with Process 0 all processes of a user.
type Watcher struct {
	User    uint32
	Process int32
}

func (w Watch) equal(v Watch) bool {
	return w.Mask == v.Mask && w.OnlyMoves == v.OnlyMoves && w.NoMoves == v.NoMoves && slices.Equal(w.By, v.By)
}

// Watches are those of one mount.
type Watches map[honeyant.Ino]Watch

// changes are the events that an echo can raise.
const changes = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE | contents | unix.IN_DELETE_SELF | unix.IN_MOVE_SELF

// contents are the events for which the files of a directory must be followed.
const contents = unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_CLOSE_WRITE

func (all Watches) add(ino honeyant.Ino, w Watch) {
	had := all[ino]
	if had.By != nil {
		w.By = slices.Concat(had.By, w.By)
		slices.SortFunc(w.By, func(a, b Watcher) int { return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Process, b.Process)) })
		w.By = slices.Compact(w.By)
	}
	all[ino] = Watch{had.Mask | w.Mask, had.OnlyMoves || w.OnlyMoves, had.NoMoves || w.NoMoves, w.By}
}

// Finder finds the watches on one file system. It is not safe for concurrent use.
type Finder struct {
	Minor uint32                  // of the device; FUSE has the major number 0
	Skip  int                     // a process that watches nothing
	Want  func(honeyant.Ino) bool // whether an inode can change
	Limit int                     // watches per process

	census    census
	processes map[int]process // without the kernel's threads
	all       Watches
}

type process struct {
	ran     unix.Timespec // its processor time
	watches Watches
}

// Find returns the watches, and the processor time that it took. It reads the descriptors only of
// processes that have run since the last call. The result must not be changed.
func (f *Finder) Find() (all Watches, cost time.Duration) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, changed := threadTime(), false
	if f.processes == nil {
		f.processes = map[int]process{}
	}
	for _, pid := range f.census.started(time.Now()) {
		if _, known := f.processes[pid]; !known && pid != f.Skip {
			f.processes[pid] = process{}
		}
	}
	for pid, had := range f.processes {
		var p process
		runs := unix.ClockGettime(processClock(pid), &p.ran) == nil
		// Some kernels count whole ticks, and so miss a short run.
		if runs && p.ran == had.ran && p.ran.Nsec%1e6 != 0 {
			continue
		}
		if runs {
			p.watches, runs = f.of(pid)
		}
		if f.processes[pid] = p; !runs {
			delete(f.processes, pid)
		}
		changed = changed || !maps.EqualFunc(p.watches, had.watches, Watch.equal)
	}
	if changed {
		f.all = Watches{}
		for _, p := range f.processes {
			for ino, w := range p.watches {
				f.all.add(ino, w)
			}
		}
	}
	return f.all, threadTime() - before
}

func threadTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // every kernel has this clock
	return time.Duration(t.Nano())
}

// of reads the watches of a process, and reports whether it can have any.
func (f *Finder) of(pid int) (watches Watches, can bool) {
	p := proc.Of(pid)
	var by []Watcher
	for found := range p.Watches() {
		if len(watches) >= f.Limit {
			break
		}
		ino, mask := honeyant.Ino(found.Ino), found.Mask&changes
		if found.Device != uint64(f.Minor) || mask == 0 || !f.Want(ino) {
			continue
		}
		if watches == nil {
			user := p.Owner()
			watches, by = Watches{}, []Watcher{{User: user}, {user, int32(pid)}}
		}
		has := func(events uint32) bool { return mask&events != 0 }
		made := has(unix.IN_CREATE | unix.IN_MODIFY | unix.IN_CLOSE_WRITE)
		watches.add(ino, Watch{
			Mask: mask, By: by, OnlyMoves: has(unix.IN_MOVED_TO) && !made,
			NoMoves: made && !has(unix.IN_MOVED_TO) || has(unix.IN_DELETE) && !has(unix.IN_MOVED_FROM),
		})
	}
	return watches, watches != nil || !p.InKernel()
}

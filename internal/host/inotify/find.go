package inotify

import (
	"bufio"
	"bytes"
	"cmp"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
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
	for _, pid := range f.census.news(time.Now()) {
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

const instance = "anon_inode:inotify"

// of reads the watches of a process, and reports whether it can have any. Neither a link nor fdinfo
// sends a request to any file system.
func (f *Finder) of(pid int) (watches Watches, can bool) {
	top := "/proc/" + strconv.Itoa(pid)
	var link [len(instance) + 1]byte
	var by []Watcher
	dir, fds := numbered(top + "/fd")
	defer unix.Close(dir)
	for _, fd := range fds {
		n, err := unix.Readlinkat(dir, strconv.Itoa(fd), link[:])
		if err == unix.EACCES { // a security module hides the whole process
			break
		} else if err != nil || string(link[:n]) != instance {
			continue
		}
		info, err := os.Open(top + "/fdinfo/" + strconv.Itoa(fd))
		if err != nil {
			continue
		}
		for lines := bufio.NewScanner(info); len(watches) < f.Limit && lines.Scan(); {
			if ino, w, ok := f.parse(lines.Bytes()); ok {
				if watches == nil {
					var owner unix.Stat_t
					_ = unix.Stat(top, &owner) // fails only if the process has ended
					watches, by = Watches{}, []Watcher{{User: owner.Uid}, {owner.Uid, int32(pid)}}
				}
				w.By = by
				watches.add(ino, w)
			}
		}
		_ = info.Close() // only read
	}
	return watches, len(fds) > 0 || !inKernel(top)
}

// parse reads a line such as "inotify wd:1 ino:2a sdev:34 mask:3ce ignored_mask:0 ...".
func (f *Finder) parse(line []byte) (ino honeyant.Ino, w Watch, ok bool) {
	field := func(key string) uint64 {
		_, rest, _ := bytes.Cut(line, []byte(key))
		text, _, _ := bytes.Cut(rest, []byte(" "))
		n, _ := strconv.ParseUint(string(text), 16, 64) // 0 is no device, inode or mask
		return n
	}
	if field(" sdev:") != uint64(f.Minor) {
		return 0, w, false
	}
	ino, w.Mask = honeyant.Ino(field(" ino:")), uint32(field(" mask:"))&changes
	has := func(mask uint32) bool { return w.Mask&mask != 0 }
	made := has(unix.IN_CREATE | unix.IN_MODIFY | unix.IN_CLOSE_WRITE)
	w.OnlyMoves = has(unix.IN_MOVED_TO) && !made
	w.NoMoves = made && !has(unix.IN_MOVED_TO) || has(unix.IN_DELETE) && !has(unix.IN_MOVED_FROM)
	return ino, w, ino != 0 && w.Mask != 0 && f.Want(ino)
}

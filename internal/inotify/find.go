package inotify

import (
	"bufio"
	"bytes"
	"maps"
	"os"
	"runtime"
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
}

// Watches are those of one mount.
type Watches map[honeyant.Ino]Watch

// changes are the events that an echo can raise.
const changes = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE | contents | unix.IN_DELETE_SELF

// contents are the events for which the files of a directory must be followed.
const contents = unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_CLOSE_WRITE

func (all Watches) add(ino honeyant.Ino, w Watch) {
	had := all[ino]
	all[ino] = Watch{had.Mask | w.Mask, had.OnlyMoves || w.OnlyMoves}
}

// Finder finds the watches on one file system. It is not safe for concurrent use.
type Finder struct {
	Minor uint32                  // of the device; FUSE has the major number 0
	Skip  int                     // a process that watches nothing
	Want  func(honeyant.Ino) bool // whether an inode can change
	Limit int                     // watches per process

	processes map[int]process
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
	proc, pids := numbered("/proc")
	defer unix.Close(proc)
	now := make(map[int]process, len(pids))
	for _, pid := range pids {
		var ran unix.Timespec
		if pid == f.Skip || unix.ClockGettime(processClock(pid), &ran) != nil {
			continue
		}
		p := f.processes[pid]
		// Some kernels count whole ticks, and so miss a short run.
		if p.ran != ran || ran.Nsec%1e6 == 0 {
			watches := f.of(pid)
			changed = changed || !maps.Equal(watches, p.watches)
			p = process{ran, watches}
		}
		now[pid] = p
		delete(f.processes, pid)
	}
	for _, ended := range f.processes {
		changed = changed || len(ended.watches) > 0
	}
	if f.processes = now; changed {
		f.all = Watches{}
		for _, p := range now {
			for ino, w := range p.watches {
				f.all.add(ino, w)
			}
		}
	}
	return f.all, threadTime() - before
}

// processClock is clock_getcpuclockid(3).
func processClock(pid int) int32 { return int32(^pid<<3 | 2) }

func threadTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // every kernel has this clock
	return time.Duration(t.Nano())
}

// numbered opens a directory of /proc, and lists the numbers in it. dir is -1 if its process has
// ended.
func numbered(path string) (dir int, numbers []int) {
	dir, err := unix.Open(path, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, nil
	}
	var buffer [8 << 10]byte
	for {
		n, err := unix.Getdents(dir, buffer[:])
		if err != nil || n <= 0 {
			return dir, numbers
		}
		_, _, names := unix.ParseDirent(buffer[:n], -1, nil)
		for _, name := range names {
			if number, err := strconv.Atoi(name); err == nil {
				numbers = append(numbers, number)
			}
		}
	}
}

const instance = "anon_inode:inotify"

// of reads the watches of a process. Neither a link nor fdinfo sends a request to any file system.
func (f *Finder) of(pid int) (watches Watches) {
	top := "/proc/" + strconv.Itoa(pid)
	var link [len(instance) + 1]byte
	dir, fds := numbered(top + "/fd")
	defer unix.Close(dir)
	for _, fd := range fds {
		if n, err := unix.Readlinkat(dir, strconv.Itoa(fd), link[:]); err != nil || string(link[:n]) != instance {
			continue
		}
		info, err := os.Open(top + "/fdinfo/" + strconv.Itoa(fd))
		if err != nil {
			continue
		}
		for lines := bufio.NewScanner(info); len(watches) < f.Limit && lines.Scan(); {
			if ino, w, ok := f.parse(lines.Bytes()); ok {
				if watches == nil {
					watches = Watches{}
				}
				watches.add(ino, w)
			}
		}
		_ = info.Close() // only read
	}
	return watches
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
	w.OnlyMoves = w.Mask&(unix.IN_MOVED_TO|unix.IN_CREATE|unix.IN_MODIFY|unix.IN_CLOSE_WRITE) == unix.IN_MOVED_TO
	return ino, w, ino != 0 && w.Mask != 0 && f.Want(ino)
}

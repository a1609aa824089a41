package inotify

import (
	"bytes"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// listEvery is the longest time between two listings of /proc. Only they show a process that
	// chose its ID, as a restored one does.
	listEvery = 10 * time.Second
	// The IDs cannot go all the way round within roundAfter.
	roundAfter = time.Second
	// Above mostNew new IDs, a listing of all processes is faster than trying each.
	mostNew = 1024
)

// census finds new processes. Listing /proc is slow, but the kernel hands out IDs in order.
type census struct {
	listed, asked time.Time
	before, last  int // the newest ID at the last two calls
}

// news returns IDs that include those of all processes started since the last call.
func (c *census) news(now time.Time) (pids []int) {
	// A process has its ID before it can be found, so each ID is returned twice.
	from, newest := c.before, newestID()
	inOrder := 0 < from && from <= c.last && c.last <= newest && newest-from <= mostNew
	recent := now.Sub(c.asked) < roundAfter && now.Sub(c.listed) < listEvery
	c.before, c.last, c.asked = c.last, newest, now
	if !inOrder || !recent {
		proc, all := numbered("/proc")
		_ = unix.Close(proc) // only read
		c.listed = now
		return all
	}
	for pid := from + 1; pid <= newest; pid++ {
		pids = append(pids, pid)
	}
	return pids
}

// newestID returns the ID of the last process or thread that was started, or 0.
func newestID() int {
	fd, err := unix.Open("/proc/loadavg", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer unix.Close(fd)
	var buffer [128]byte
	n, _ := unix.Read(fd, buffer[:])
	line := bytes.TrimSpace(buffer[:max(n, 0)])
	pid, _ := strconv.Atoi(string(line[bytes.LastIndexByte(line, ' ')+1:]))
	return pid
}

// inKernel reports whether a process is a thread of the kernel: it runs no program.
func inKernel(top string) bool {
	var link [1]byte
	_, err := unix.Readlink(top+"/exe", link[:])
	return err == unix.ENOENT
}

// processClock is clock_getcpuclockid(3). No thread but a process's first has one.
func processClock(pid int) int32 { return int32(^pid<<3 | 2) }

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

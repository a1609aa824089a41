package fence

import (
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// process is what /proc says of a thread's process.
type process struct {
	dir        proc.Process
	id, parent uint32
	group      string // its process group
	session    string // as of setsid
	user       string // all its user IDs
	init       bool   // it is process 1 of its PID namespace

	read   bool             // its descriptors
	mounts map[uint64][]int // the mount IDs of its open inodes; nil: the kernel does not tell
}

// readProcess returns nil if the thread has ended or cannot be seen.
func readProcess(thread uint32) *process {
	status := proc.Of(thread).Status()
	if status == "" || strings.HasPrefix(status.Text("State"), "Z") {
		return nil
	}
	return &process{
		init: strings.HasSuffix("\t"+status.Text("NSpid"), "\t1"),
		dir:  proc.Of(thread), id: uint32(status.Number("Tgid", 10)), parent: uint32(status.Number("PPid", 10)),
		group: strings.Clone(status.Text("NSpgid")), user: strings.Clone(status.Text("Uid")),
		session: strings.Clone(status.Text("NSsid")),
	}
}

// hasOpen reports whether the process has a descriptor of a file. That is not known before Linux
// 5.14, or without the right to trace the process.
func (p *process) hasOpen(f file) (open, known bool) {
	if !p.read {
		p.read, p.mounts = true, p.dir.Inodes()
	}
	for _, id := range p.mounts[uint64(f.ino)] {
		// A process in a chroot does not list the mounts outside of it.
		if isMountOf(p.dir, id, f.device) || isMountOf(proc.Self, id, f.device) {
			return true, true
		}
	}
	return false, p.mounts != nil
}

func isMountOf(p proc.Process, id int, device uint64) bool {
	table, _ := p.Mounts() // the process may have ended
	return slices.ContainsFunc(table, func(m proc.Mount) bool { return m.ID == id && unix.Mkdev(m.Major, m.Minor) == device })
}

// statDeadline ends the wait for a process in execve, which may itself be waiting for this daemon.
const statDeadline = time.Second

// statOf returns the zero value if it cannot tell. It is too slow for the path of every call.
func statOf(id uint32) proc.Stat {
	result := make(chan proc.Stat, 1)
	go func() {
		s, _ := proc.Of(id).Stat() // it may have ended
		result <- s
	}()
	select {
	case s := <-result:
		return s
	case <-time.After(statDeadline):
		return proc.Stat{}
	}
}

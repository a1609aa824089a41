package fence

import (
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// process is what /proc says of a thread's process.
type process struct {
	dir        proc.Process
	id, parent uint32
	group      string // its process group
	user       string // all its user IDs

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
		dir: proc.Of(thread), id: uint32(status.Number("Tgid", 10)), parent: uint32(status.Number("PPid", 10)),
		group: strings.Clone(status.Text("NSpgid")), user: strings.Clone(status.Text("Uid")),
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

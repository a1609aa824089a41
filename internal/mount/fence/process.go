package fence

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/mountinfo"
)

// process is what /proc says of a thread's process. Only status, fdinfo and mountinfo are read:
// stat on a descriptor would send the daemon a request, and the files stat and maps take locks
// that a program may hold while it waits for the daemon.
type process struct {
	dir        string
	id, parent uint32

	read   bool                   // its descriptors
	mounts map[honeyant.Ino][]int // the mount IDs of its open inodes; nil: the kernel does not tell
}

// readProcess returns nil if the thread has ended or cannot be seen.
func readProcess(thread uint32) *process {
	dir := fmt.Sprintf("/proc/%d/", thread)
	status, err := os.ReadFile(dir + "status")
	if err != nil || strings.Contains(string(status), "\nState:\tZ") {
		return nil
	}
	id, _ := number(status, "Tgid")
	parent, _ := number(status, "PPid")
	return &process{dir: dir, id: uint32(id), parent: uint32(parent)}
}

// number returns a field of status or fdinfo, other than the first.
func number(text []byte, name string) (n uint64, ok bool) {
	_, rest, _ := strings.Cut(string(text), "\n"+name+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	n, err := strconv.ParseUint(value, 10, 64)
	return n, err == nil
}

func allProcesses() (ids []uint32) {
	entries, _ := os.ReadDir("/proc") // without it no process is known
	for _, e := range entries {
		if id, err := strconv.ParseUint(e.Name(), 10, 32); err == nil {
			ids = append(ids, uint32(id))
		}
	}
	return ids
}

// hasOpen reports whether the process has a descriptor of a file. That is not known before Linux
// 5.14, or without the right to trace the process.
func (p *process) hasOpen(f file) (open, known bool) {
	if !p.read {
		p.read, p.mounts = true, p.openInodes()
	}
	for _, id := range p.mounts[f.ino] {
		// A process in a chroot does not list the mounts outside of it.
		if isMountOf(p.dir+"mountinfo", id, f.device) || isMountOf(mountinfo.Path, id, f.device) {
			return true, true
		}
	}
	return false, p.mounts != nil
}

func (p *process) openInodes() map[honeyant.Ino][]int {
	entries, err := os.ReadDir(p.dir + "fdinfo")
	if err != nil {
		return nil
	}
	all := map[honeyant.Ino][]int{}
	for _, e := range entries {
		info, err := os.ReadFile(p.dir + "fdinfo/" + e.Name())
		if os.IsNotExist(err) { // closed meanwhile
			continue
		}
		ino, ok := number(info, "ino")
		if !ok {
			return nil
		}
		mount, _ := number(info, "mnt_id")
		all[honeyant.Ino(ino)] = append(all[honeyant.Ino(ino)], int(mount))
	}
	return all
}

func isMountOf(table string, id int, device uint64) bool {
	text, _ := os.ReadFile(table) // the process may have ended
	for _, m := range mountinfo.Parse(string(text)) {
		if m.ID == id {
			return unix.Mkdev(m.Major, m.Minor) == device
		}
	}
	return false
}

// Package proc is the only reader of /proc (proc(5)): processes, their files, the mounts of all
// namespaces, and the machine's counters. It sends no request to any mounted file system, so a
// daemon may call it while programs wait for that daemon.
//
// FUSE does not tell what a calling thread is doing. thread.go and call_linux.go have the guesses
// about that, and Check says which of them work on this machine.
package proc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Process is the directory of a process or a thread.
type Process string

// Self is this process, and ThisThread the calling thread.
const (
	Self       Process = "/proc/self"
	ThisThread Process = "/proc/thread-self"
)

// Of returns the process or thread with an ID.
func Of[ID int | int32 | uint32](id ID) Process { return Process("/proc/" + strconv.Itoa(int(id))) }

// Thread returns a thread of p's process.
func (p Process) Thread(id int) Process { return Process(p.path("task/" + strconv.Itoa(id))) }

// All lists the IDs of the processes that can be seen.
func All() ([]int, error) { return numbered("/proc") }

// Threads lists the IDs of all threads of p's process. It is empty if p has ended.
func (p Process) Threads() []int {
	ids, _ := numbered(p.path("task"))
	return ids
}

// SeesAllProcesses reports whether this process is in the first PID namespace, whose number is
// fixed (linux/proc_ns.h). Any other hides the processes outside it, and their mounts.
func SeesAllProcesses() bool { return Self.link("ns/pid") == "pid:[4026531836]" }

// Root returns a path to p's root directory, in p's mount namespace.
func (p Process) Root() string { return p.path("root") }

// Program returns a path to the program that p runs, even if another file has taken its name.
func (p Process) Program() string { return p.path("exe") }

// InKernel reports whether p is a thread of the kernel: it runs no program.
func (p Process) InKernel() bool {
	_, err := os.Readlink(p.Program())
	return errors.Is(err, fs.ErrNotExist)
}

// WorkingDir returns p's working directory, or "".
func (p Process) WorkingDir() string { return p.link("cwd") }

// Name returns the name of p's program, or "".
func (p Process) Name() string { return strings.TrimSuffix(read(p.path("comm")), "\n") }

// Command returns p's command line, or "".
func (p Process) Command() string {
	return strings.TrimSpace(strings.ReplaceAll(read(p.path("cmdline")), "\x00", " "))
}

// Environment returns the variables with which p's program began, as NAME=VALUE.
func (p Process) Environment() []string { return strings.Split(read(p.path("environ")), "\x00") }

// KillScore returns the path of the number that makes p a likelier victim when memory runs out.
func (p Process) KillScore() string { return p.path("oom_score_adj") }

// Owner returns p's effective user, or 0.
func (p Process) Owner() uint32 {
	var s unix.Stat_t
	_ = unix.Stat(string(p), &s) // fails only if p has ended
	return s.Uid
}

// Status returns p's status, which is empty if p has ended or is hidden. Unlike Stat, it needs no
// lock that p may hold while it waits for a file system.
func (p Process) Status() Fields { return Fields(read(p.path("status"))) }

// DiskBytes returns what p and the children that it waited for have read from and written to disks.
func (p Process) DiskBytes() (in, out int64) {
	f := Fields(read(p.path("io")))
	return int64(f.Number("read_bytes", 10)), int64(f.Number("write_bytes", 10))
}

// Fields are lines of the form "name: value".
type Fields string

// Text returns the value of a field, or "".
func (f Fields) Text(name string) string {
	_, rest, _ := strings.Cut("\n"+string(f), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

// Number returns the number with which a field begins, or 0.
func (f Fields) Number(name string, base int) uint64 {
	word, _, _ := strings.Cut(f.Text(name), " ")
	n, _ := strconv.ParseUint(word, base, 64)
	return n
}

// Tick is the unit of processor times, on every architecture that Go runs on.
const Tick = time.Second / 100

// Stat is a part of proc_pid_stat(5).
type Stat struct {
	Name          string
	Parent, Group int
	Used          uint64 // processor time, in ticks
	Start         uint64 // in ticks since boot; with the ID it names a process for good
	LeadsTerminal bool   // it leads a session that has a terminal, as a login shell does
}

// ErrGone means that a process has ended. Its exit code may still be there.
var ErrGone = errors.New("the process has ended")

// Stat describes p. It waits while p is in execve, so a daemon must not call it for its callers.
func (p Process) Stat() (Stat, error) {
	raw, err := os.ReadFile(p.path("stat"))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) {
		return Stat{}, ErrGone
	} else if err != nil {
		return Stat{}, err
	}
	return parseStat(string(raw))
}

func parseStat(text string) (Stat, error) {
	const state, parent, group, session, terminal, user, system, start = 0, 1, 2, 3, 4, 11, 12, 19 // after the name
	id, rest, _ := strings.Cut(text, " (")
	end := strings.LastIndexByte(rest, ')') // the name may contain anything
	f := strings.Fields(rest[end+1:])
	if end < 0 || len(f) <= start {
		return Stat{}, fmt.Errorf("unreadable process state %q", text)
	}
	if f[state] == "Z" || f[state] == "X" {
		return Stat{}, ErrGone
	}
	at := func(i int) uint64 { return uint64(number(f[i])) }
	leads := f[session] == id && f[terminal] != "0"
	return Stat{rest[:end], int(at(parent)), int(at(group)), at(user) + at(system), at(start), leads}, nil
}

// Stats describes all live processes that can be seen, by their IDs.
func Stats() (map[int]Stat, error) {
	pids, err := All()
	all := map[int]Stat{}
	for _, pid := range pids {
		if s, err := Of(pid).Stat(); err == nil {
			all[pid] = s
		}
	}
	return all, err
}

// Cgroup is a control group of a process (cgroups(7)).
type Cgroup struct {
	Controllers string // separated by commas; "" for version 2
	Path        string
}

// Cgroups lists p's control groups.
func (p Process) Cgroups() (all []Cgroup) {
	for line := range strings.Lines(read(p.path("cgroup"))) {
		if part := strings.SplitN(strings.TrimSpace(line), ":", 3); len(part) == 3 {
			all = append(all, Cgroup{part[1], part[2]})
		}
	}
	return all
}

// Resident returns the size of p's resident set, and the part of it that is mapped files or shared
// memory; 0 if unknown.
func (p Process) Resident() (all, mapped int64) {
	_, _ = fmt.Sscan(read(p.path("statm")), new(int64), &all, &mapped) // then they stay 0
	page := int64(os.Getpagesize())
	return all * page, mapped * page
}

// Locked returns how many bytes p has locked in memory.
func (p Process) Locked() int64 {
	return number(strings.TrimSuffix(p.Status().Text("VmLck"), " kB")) << 10
}

// FileMappings lists all readable mappings of the file that p has mapped at an address. The file
// may have been deleted.
func (p Process) FileMappings(address uintptr) [][2]uintptr {
	type file struct{ device, inode string }
	var wanted file
	spans := map[file][][2]uintptr{}
	for line := range strings.Lines(read(p.path("maps"))) {
		var from, to uintptr
		var mode, offset string
		var f file
		_, err := fmt.Sscanf(line, "%x-%x %s %s %s %s", &from, &to, &mode, &offset, &f.device, &f.inode)
		if err != nil || mode[0] != 'r' || f.inode == "0" {
			continue
		}
		spans[f] = append(spans[f], [2]uintptr{from, to})
		if from <= address && address < to {
			wanted = f
		}
	}
	return spans[wanted]
}

// CleanMappings lists the addresses at which p has a file mapped read-only and unchanged.
func (p Process) CleanMappings(file string) (all [][2]uintptr) {
	var span [2]uintptr
	readOnly := false
	for line := range strings.Lines(read(p.path("smaps"))) {
		if strings.HasSuffix(line, " "+file+"\n") {
			var mode string
			_, err := fmt.Sscanf(line, "%x-%x %s", &span[0], &span[1], &mode)
			readOnly = err == nil && !strings.Contains(mode, "w")
		}
		if size, ok := strings.CutPrefix(line, "Anonymous:"); ok {
			// Anonymous pages were relocated, and cannot be read again.
			if readOnly && strings.TrimSpace(size) == "0 kB" {
				all = append(all, span)
			}
			readOnly = false
		}
	}
	return all
}

func (p Process) path(name string) string { return string(p) + "/" + name }

// link returns "" after an error.
func (p Process) link(name string) string {
	target, _ := os.Readlink(p.path(name))
	return target
}

// read returns "" after an error.
func read(path string) string {
	raw, _ := os.ReadFile(path)
	return string(raw)
}

// number returns 0 after an error.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// numbered lists the numbers in a directory. Searches for watches call it often, so it avoids the
// extra system calls of package os.
func numbered(path string) (numbers []int, _ error) {
	dir, err := unix.Open(path, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	defer unix.Close(dir)
	var buffer [8 << 10]byte
	for {
		n, err := unix.ReadDirent(dir, buffer[:])
		if err != nil || n == 0 {
			return numbers, os.NewSyscallError("getdents", err)
		}
		_, _, names := unix.ParseDirent(buffer[:n], -1, nil)
		for _, name := range names {
			if id, err := strconv.Atoi(name); err == nil {
				numbers = append(numbers, id)
			}
		}
	}
}

package localcluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	deathLimit = time.Minute
	abortAfter = 5 * time.Second
)

// Process is a program in the background of a machine.
type Process struct {
	Cmd    *exec.Cmd
	born   string // its start time, which tells it from a later process with its number
	exited chan struct{}
}

// Spawn starts cmd in a process group that pauses and dies with the machine. Its output is appended
// to the file log.
func (m *Machine) Spawn(cmd *exec.Cmd, log string) *Process {
	c := m.Colony
	c.T.Helper()
	out, err := os.OpenFile(log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	c.Must(err)
	defer out.Close()
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr.Setsid, cmd.SysProcAttr.Setpgid = c.options.Sessions, !c.options.Sessions
	if c.options.Dir != "" {
		cmd.SysProcAttr.Pdeathsig = syscall.SIGTERM
	}
	c.Must(cmd.Start())
	p := &Process{Cmd: cmd, born: stat(cmd.Process.Pid).born, exited: make(chan struct{})}
	m.groups = append(m.groups, p)
	go func() {
		cmd.Wait()
		close(p.exited)
	}()
	c.Must(c.note(p))
	return p
}

// Pid returns the process ID.
func (p *Process) Pid() int { return p.Cmd.Process.Pid }

// Signal signals the process, unless it has ended.
func (p *Process) Signal(s syscall.Signal) { _ = p.Cmd.Process.Signal(s) }

// Exited waits for the process's end, and reports whether it came within limit.
func (p *Process) Exited(limit time.Duration) bool {
	select {
	case <-p.exited:
		return true
	default:
	}
	select {
	case <-p.exited:
		return true
	case <-time.After(limit):
		return false
	}
}

// procStat is a part of /proc/PID/stat. It is zero for a process that is gone.
type procStat struct {
	alive bool
	group int
	born  string
}

func stat(pid int) (s procStat) {
	raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	const state, group, threads, born = 0, 2, 17, 19 // counted from behind the name
	f := strings.Fields(string(raw[strings.LastIndexByte(string(raw), ')')+1:]))
	if len(f) > born {
		s.group, _ = strconv.Atoi(f[group])
		s.alive, s.born = f[state] != "Z" || f[threads] != "1", f[born]
	}
	return s
}

// Pids lists what runs on the machine: all in its namespace, or else the groups of Spawn and the
// holder of the mounts.
func (m *Machine) Pids() []int {
	all, _ := proc.All() // empty after an error
	if m.Colony.options.Namespaces {
		ours, err := os.Stat(m.namespaceFile())
		return slices.DeleteFunc(all, func(pid int) bool {
			its, gone := os.Stat(fmt.Sprintf("/proc/%d/ns/net", pid))
			return err != nil || gone != nil || !os.SameFile(ours, its)
		})
	}
	groups := map[int]bool{}
	for _, p := range m.groups {
		if born := stat(p.Pid()).born; born == "" || born == p.born {
			groups[p.Pid()] = true
		}
	}
	return slices.DeleteFunc(all, func(pid int) bool {
		s := stat(pid)
		return !s.alive || !groups[s.group] && !m.holds(pid)
	})
}

// Programs is Pids without the daemon and the holder.
func (m *Machine) Programs() []int {
	return slices.DeleteFunc(m.Pids(), func(pid int) bool { return pid == m.daemon.Pid() || m.holds(pid) })
}

// holds reports whether pid is the holder of the machine's mounts.
func (m *Machine) holds(pid int) bool {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	args := strings.Split(string(line), "\x00")
	return slices.Contains(args, "hold") && slices.Contains(args, m.Dir)
}

// signalAll repeats until it meets no new process, because they may fork meanwhile.
func (m *Machine) signalAll(s syscall.Signal) (pids []int) {
	for count := -1; count < len(pids); {
		count = len(pids)
		for _, pid := range m.Pids() {
			if !slices.Contains(pids, pid) {
				_ = syscall.Kill(pid, s) // it may have ended
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// Pause stops or continues everything on the machine, as a host does with a VM.
func (m *Machine) Pause(paused bool) {
	if paused {
		m.signalAll(syscall.SIGSTOP)
	} else {
		m.signalAll(syscall.SIGCONT)
	}
}

// Crash kills the daemon alone. Its mounts stay with their holder.
func (m *Machine) Crash() {
	m.Signal(syscall.SIGKILL)
	if !m.Exited(deathLimit) {
		m.Colony.T.Errorf("the daemon of %s outlives SIGKILL", m.Name)
	}
}

// Kill is the death of the machine: daemon, holder and programs. Its disk loses nothing.
func (m *Machine) Kill() {
	m.Signal(syscall.SIGSTOP)
	m.Pause(true) // so that none sees another die
	pids := m.signalAll(syscall.SIGKILL)
	m.HangDisk(false) // a process cannot die in a frozen file system
	m.Crash()
	began := time.Now()
	abort := sync.OnceFunc(func() { abortMount(m.Mount) })
	m.Colony.Until(deathLimit, "the processes of "+m.Name+" to die", func() bool {
		left := slices.ContainsFunc(pids, func(pid int) bool { return stat(pid).alive })
		if left && time.Since(began) > abortAfter {
			abort()
		}
		return !left
	})
}

// abortMount ends the connection, as the death of a real machine's kernel does. A holder that was
// killed during a notification would keep it open until the next daemon starts.
func abortMount(path string) {
	_ = unix.Unmount(path, unix.MNT_FORCE) // it aborts first, even if the mount is busy
}

// Starve leaves the machine's programs, and its daemon if asked, a few percent of one processor:
// they share it with a busy loop of higher priority. The loop yields to the rest of the host.
func (m *Machine) Starve(daemon bool) (feed func()) {
	const loopNice, starvedNice = 5, 19
	var all, one unix.CPUSet
	m.Colony.Must(unix.SchedGetaffinity(os.Getpid(), &all))
	for cpu := 0; one.Count() == 0; cpu++ {
		if all.IsSet(cpu) {
			one.Set(cpu)
		}
	}
	loop := m.Spawn(m.Command(context.Background(), "sh", "-c", "while :; do :; done"), os.DevNull)
	starved := m.Programs()
	if daemon {
		starved = m.Pids()
	}
	for _, pid := range starved {
		schedule(pid, starvedNice, &one)
	}
	schedule(loop.Pid(), loopNice, &one)
	return func() {
		loop.Signal(syscall.SIGKILL)
		for _, pid := range m.Pids() {
			schedule(pid, 0, &all)
		}
	}
}

// schedule ignores errors: threads come and go.
func schedule(pid, nice int, cpus *unix.CPUSet) {
	for _, thread := range proc.Of(pid).Threads() {
		_ = unix.SchedSetaffinity(thread, cpus)
		_ = unix.Setpriority(unix.PRIO_PROCESS, thread, nice)
	}
}

// release ends the faults that would keep the daemon from stopping.
func (m *Machine) release() {
	m.HangDisk(false)
	m.Pause(false)
}

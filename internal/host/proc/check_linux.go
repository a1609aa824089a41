package proc

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Ability is something that the daemon learns from /proc, but not on every machine.
type Ability struct {
	Name  string
	Works bool
	Needs string
	Loss  string // what users lose without it
}

// Check tries each ability, with the rights of the calling process.
func Check() []Ability {
	status := Self.Status()
	_, pressure := DiskStall()
	return []Ability{
		{"the mounts", read(MountTable) != "", "/proc mounted", "nothing can be mounted"},
		{"all processes", SeesAllProcesses(), "the machine's PID namespace (docker run --pid host)",
			"changes on other machines raise no inotify events, and programs outside this namespace get no cached names, are not inspected at all, and wait for a commit at each new name"},
		{"other users' processes", status.Number("CapEff", 16)&(1<<unix.CAP_SYS_PTRACE) != 0, "root with CAP_SYS_PTRACE",
			"their inotify watches, open files and system calls are unknown"},
		{"the state of threads", status.Text("State") != "", "/proc/PID/status",
			"a killed program stays until its call times out, and after a lost lock only its descriptor is fenced"},
		{"where threads sleep", anyIdle(), "a kernel with CONFIG_KALLSYMS", "a change can wait half a second for a file that this machine has just looked up"},
		{"when threads run", strings.Trim(read(Self.path("schedstat")), "0 \n") != "", "a kernel with CONFIG_SCHED_INFO",
			"a program that reads a file while another machine extends it may read zeros at its end"},
		{"system calls", seesCalls(), "/proc/PID/syscall and mem, and kernel.yama.ptrace_scope below 3",
			"two programs that rename one file on different machines at once may both succeed"},
		{"open files", Self.Inodes() != nil, "Linux 5.14", "after a lost lock, only the processes that opened or locked the file, and their descendants, are fenced"},
		{"waits for disks", pressure, "a kernel with CONFIG_PSI, and psi=1", "a throttled disk is not noticed"},
	}
}

// anyIdle reports whether Idle recognizes one of the threads that Go's runtime keeps asleep.
func anyIdle() bool {
	for began := time.Now(); time.Since(began) < sleepDeadline; time.Sleep(time.Millisecond) {
		threads := Self.Threads()
		if len(threads) == 0 || slices.ContainsFunc(threads, func(id int) bool { return Idle(uint32(id)) }) {
			return len(threads) > 0
		}
	}
	return false
}

// seesCalls reports whether a thread sees the call in which it reads, and may see those of others.
func seesCalls() bool {
	memory, err := os.Open(Self.path("mem"))
	if err != nil {
		return false
	}
	defer memory.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return len(strings.Fields(read(ThisThread.path("syscall")))) >= 7 && Sysctl("kernel/yama/ptrace_scope") != "3"
}

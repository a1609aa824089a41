// This file is the first process of a build. It has a PID namespace, so the kernel ends all others
// with it, and the build can neither signal the live application nor reach its files through /proc.

package build

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	// Argument is the command of this program that calls Enter.
	Argument = "in-build"
	// homeDir is where a build sees its cache.
	homeDir  = "/var/tmp/home"
	niceness = 10
	// killedCode is what a shell adds to the number of the signal that has ended a command.
	killedCode = 128
)

// order is what the first process reads from its standard input.
type order struct {
	UID              uint32
	Workspace, Cache string
	Hidden           []string // the colony's mounts
	Dir              string   // where the workspace's files appear
	Command, Env     []string
}

// Enter carries out the order on standard input, and returns the command's exit code.
func Enter() (code int, _ error) {
	if os.Getpid() != 1 {
		return startInNamespaces()
	}
	var o order
	if json.NewDecoder(os.Stdin).Decode(&o) != nil || !spec.IsOwnUser(o.UID) {
		return 0, errors.New("only honeyant deploy starts this")
	}
	runtime.LockOSThread() // the command inherits this thread's priority
	if err := o.mount(); err != nil {
		return 0, fmt.Errorf("cannot isolate the build: %w", err)
	}
	pid, err := o.start()
	if err != nil {
		return 0, err
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)   // it closes when the build is to end
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended already
	}()
	return reap(pid)
}

// startInNamespaces is a step of its own, because systemd-run must see the machine's processes.
func startInNamespaces() (code int, _ error) {
	cmd := exec.Command(proc.Self.Program(), Argument)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS}
	err := cmd.Run()
	if cmd.ProcessState == nil {
		return 0, fmt.Errorf("cannot isolate the build: %w", err)
	}
	return exitCode(cmd.ProcessState.Sys().(syscall.WaitStatus)), nil
}

func exitCode(s syscall.WaitStatus) int {
	if s.Signaled() {
		return killedCode + int(s.Signal())
	}
	return s.ExitStatus()
}

// mount names its sources from the working directory, which stays reachable if a mount covers it.
func (o *order) mount() error {
	cache, err := filepath.Rel(o.Workspace, o.Cache)
	if err != nil {
		return err
	}
	syscall.Umask(0o022)
	if err := errors.Join(unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""), os.Chdir(o.Workspace)); err != nil {
		return err
	}
	for _, dir := range o.Hidden {
		if err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=755,size=1m"); err != nil {
			return &fs.PathError{Op: "mount", Path: dir, Err: err}
		}
	}
	for _, b := range [][2]string{{tmpDir, "/tmp"}, {tmpDir, "/var/tmp"}, {cache, homeDir}, {filesDir, o.Dir}} {
		if err := os.MkdirAll(b[1], 0o755); err != nil {
			return err
		}
		if err := unix.Mount(b[0], b[1], "", unix.MS_BIND, ""); err != nil {
			return &fs.PathError{Op: "mount", Path: b[1], Err: err}
		}
	}
	return proc.MountOwn()
}

// start makes the build the first thing that the kernel ends when memory runs out.
func (o *order) start() (pid int, _ error) {
	// A container may forbid either.
	_ = os.WriteFile(proc.Self.KillScore(), []byte(strconv.Itoa(isolation.BuildScore)), 0)
	_ = unix.Setpriority(unix.PRIO_PROCESS, 0, niceness)
	cmd := exec.Command(o.Command[0], o.Command[1:]...)
	cmd.Dir, cmd.Env = o.Dir, o.Env
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: o.UID, Gid: o.UID}, Setsid: true}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	return cmd.Process.Pid, nil
}

// reap also collects the orphans, as the first process of a namespace must.
func reap(command int) (code int, _ error) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		if pid == command {
			return exitCode(status), nil
		}
		if err != nil && err != syscall.EINTR {
			return 0, os.NewSyscallError("wait", err)
		}
	}
}

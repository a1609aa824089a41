// This file starts a build and watches it. The build gives way to all else on the machine: it gets
// only the memory that is free, little of a busy processor, and never the last room on the disk.

package build

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// A build leaves a tenth of the machine's memory free, but no more than keptMemory.
	keptMemory = 128 << 20
	// leastMemory is its limit on a machine that has less to give. Swap may still help it.
	leastMemory = 128 << 20
	// keptRoom stays free on the disk, which also has the node's metadata.
	keptRoom = 512 << 20
	// cpuWeight is the build's share against the 100 of the application's other units.
	cpuWeight = 10

	watchPace = 250 * time.Millisecond
	// endDeadline is how long its processes may take to end, once they are killed.
	endDeadline = 30 * time.Second
	// maxLine is where a longer line of output is broken.
	maxLine = 16 << 10
)

var errCutOff = errors.New("the build was cut off")

// Run runs a line as the application's user, and returns once all of its processes have ended.
func (w *Workspace) Run(ctx context.Context, line string, variables map[string]string) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go w.watch(ctx, stop)
	limit, kills := memoryLimit(), proc.MemoryKills()
	var unit string
	if _, err := os.Stat("/run/systemd/system"); err == nil {
		unit = isolation.BuildScope + rand.Text() + ".scope"
		defer stopScope(unit)
	}
	err := w.execute(ctx, w.order(line, variables), w.command(unit, limit))
	if full := w.checkRoom(0); full != nil { // a quick build may have ignored a failed write
		stop(full)
	}
	exit, hasExited := errors.AsType[*exec.ExitError](err)
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, context.Canceled):
		return errCutOff
	case cause != nil:
		return cause
	case !hasExited:
		return err
	case proc.MemoryKills() > kills:
		return fmt.Errorf("the build has run out of memory; this machine had %s free for it. Give the machine more memory or swap", human.Size(limit))
	case !exit.Exited():
		return fmt.Errorf("the build was ended (%w)", err)
	}
	return fmt.Errorf("the build has failed with exit code %d", exit.ExitCode())
}

func (w *Workspace) appDir() string { return w.machine.Mounts[0] + spec.AppDir(w.app.Name) }

func (w *Workspace) order(line string, variables map[string]string) order {
	user := spec.OwnUserName(w.app.UID)
	env := map[string]string{"USER": user, "LOGNAME": user, "LANG": "C.UTF-8"}
	maps.Copy(env, variables)
	env["HOME"], env["PWD"] = homeDir, w.appDir()
	env["PATH"] = isolation.SearchPath(w.appDir(), variables["PATH"], true)
	o := order{UID: w.app.UID, Workspace: w.dir, Cache: w.cache, Hidden: w.machine.Mounts, Dir: w.appDir()}
	// env looks the program up as the user, and in the build's own PATH.
	o.Command = append([]string{"/usr/bin/env", "--"}, isolation.WithShell(spec.LineCommand(line))...)
	for name, value := range env {
		o.Env = append(o.Env, name+"="+value)
	}
	return o
}

func memoryLimit() int64 {
	total, free := isolation.Memory()
	return max(free-min(total/10, keptMemory), leastMemory)
}

// command has a scope in the application's slice. unit is "" on a machine without systemd.
func (w *Workspace) command(unit string, memory int64) *exec.Cmd {
	line := []string{proc.Of(os.Getpid()).Program(), Argument}
	if unit != "" {
		scope := []string{"systemd-run", "--scope", "--quiet", "--collect", "--unit=" + unit,
			"--description=Honeyant: the build of " + w.app.Name, "--slice=" + isolation.Slice(w.app.UID),
			fmt.Sprint("--property=MemoryMax=", memory), fmt.Sprint("--property=CPUWeight=", cpuWeight), "--property=TasksMax=10%", "--"}
		line = append(scope, line...)
	}
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir, cmd.Env = "/", []string{}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the build must not reach root's terminal
	return cmd
}

// stopScope is needed in a container with cgroup v1, where systemd never learns that one is empty.
func stopScope(unit string) {
	ctx, cancel := context.WithTimeout(context.Background(), endDeadline)
	defer cancel()
	_ = exec.CommandContext(ctx, "systemctl", "stop", "--no-block", unit).Run() // elsewhere it is gone already
}

// execute sends the order over standard input, so that no command line shows a variable. The build
// ends when that pipe closes, and so also if this process is killed.
func (w *Workspace) execute(ctx context.Context, o order, cmd *exec.Cmd) error {
	from, to, err := os.Pipe()
	if err != nil {
		return err
	}
	defer from.Close()
	_ = to.Chown(int(o.UID), int(o.UID)) // else only a script that opens /dev/stderr fails
	cmd.Stdout, cmd.Stderr = to, to
	lifeline, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	_ = to.Close() // the build has its own
	if err != nil {
		return err
	}
	var printing sync.WaitGroup
	defer printing.Wait()
	printing.Go(func() { SayLines(from, w.say) })
	defer context.AfterFunc(ctx, func() { _ = lifeline.Close() })() // Wait closes it too
	_ = json.NewEncoder(lifeline).Encode(o)                         // the exit code tells of a failure
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err = <-ended:
	case <-ctx.Done():
		err = awaitEnd(ended)
	}
	// Another process of the same user may hold the pipe open.
	_ = from.SetReadDeadline(time.Now().Add(endDeadline))
	return err
}

func awaitEnd(ended <-chan error) error {
	select {
	case err := <-ended:
		return err
	case <-time.After(endDeadline):
		return errCutOff
	}
}

// colorCode matches what some tools print even into a pipe, as Laravel's scripts for Composer do.
// The command would show it escaped, like any other control character.
var colorCode = lazyregexp.New(`\x1b\[[0-9;]*m`)

// SayLines shows only the last state of a line that a progress bar has overwritten.
func SayLines(output io.Reader, say func(string)) {
	lines := bufio.NewReaderSize(output, maxLine)
	for {
		line, _, err := lines.ReadLine()
		if err != nil {
			return
		}
		text := strings.TrimRight(colorCode.ReplaceAllString(string(line), ""), "\r")
		text = text[strings.LastIndexByte(text, '\r')+1:]
		say("  " + strings.ReplaceAll(text, "\t", "    "))
	}
}

func (w *Workspace) watch(ctx context.Context, stop func(error)) {
	for began := time.Now(); wait.For(ctx, watchPace) == nil; {
		switch err := w.checkRoom(0); {
		case err != nil:
			stop(err)
		case time.Since(began) > w.deadline:
			stop(fmt.Errorf("the build has not ended within %s", human.Duration(w.deadline)))
		case w.machine.IsAbandoned != nil && w.machine.IsAbandoned():
			stop(errCutOff)
		}
	}
}

// checkRoom fails if the disk would be nearly full after some more bytes.
func (w *Workspace) checkRoom(more int64) error {
	var s unix.Statfs_t
	if err := unix.Statfs(w.dir, &s); err != nil {
		return os.NewSyscallError("statfs", err)
	}
	size, free := int64(s.Blocks)*int64(s.Bsize), int64(s.Bavail)*int64(s.Bsize)
	if free-more < min(keptRoom, size/20) || diskspace.Of(w.dir).Exhausted() {
		return fmt.Errorf("the build would fill the disk of %s; make room there", w.machine.NodeDir)
	}
	return nil
}

// This file starts a job's runner outside the daemon's unit, so that it neither uses the daemon's
// memory nor ends with it. The runner's arguments hold neither the command nor its environment.

package agent

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// JobArgument is the command of this program that is a runner. NODE, MACHINE, MOUNT, APP and JOB
// follow it.
const JobArgument = "run-job"

// JobLauncher starts runners.
type JobLauncher struct {
	Colony  registry.Client
	NodeDir string
	Self    honeyant.NodeID
	Machine func() string // its name
	Mount   func() string // "" if there is none
	Program string        // for systemd; "" if that does not run the daemon
}

// Launch is Scheduler.Launch. It does not wait for the runner.
func (l *JobLauncher) Launch(ctx context.Context, id spec.JobID) *spec.Problem {
	mount, machine := l.Mount(), l.Machine()
	if mount == "" {
		return new(LackOn(machine, spec.Problem{Text: "the colony is not mounted", Do: "Run there: honeyant mount /srv/colony."}))
	}
	args := []string{"--dir", l.NodeDir, JobArgument, "--", l.Self.String(), machine, mount, id.App, id.Label()}
	var err error
	if l.Program == "" {
		err = startChild(args)
	} else {
		err = l.startUnit(ctx, id, append([]string{l.Program}, args...))
	}
	if err != nil {
		return new(LackOn(machine, spec.Problem{Text: "its runner cannot be started: " + err.Error()}))
	}
	return nil
}

// startChild gives the runner the daemon's log.
func startChild(args []string) error {
	cmd := &exec.Cmd{Path: proc.Self.Program(), Args: append([]string{os.Args[0]}, args...), Dir: "/", Env: []string{"PATH=" + os.Getenv("PATH")},
		Stdout: os.Stderr, Stderr: os.Stderr, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // it has logged its error
	return nil
}

// startUnit makes a transient unit. That requires nothing, since its start would then cancel a
// stop of the daemon.
func (l *JobLauncher) startUnit(ctx context.Context, id spec.JobID, line []string) error {
	unit := remote.JobIdentifier(id.App) + ":" + id.Label() + ".service"
	if command(ctx, "systemctl", "is-active", "--quiet", unit).Run() == nil { // the last runner
		return nil
	}
	app, err := spec.LoadApp(ctx, l.Colony, id.App)
	if err != nil {
		return err
	}
	settings := []string{"SyslogIdentifier=" + remote.JobIdentifier(id.App), "After=honeyant.service", "KillMode=mixed", "OOMPolicy=continue", "LimitNOFILE=65536"}
	args := []string{"--quiet", "--collect", "--no-block", "--unit=" + unit, "--description=Honeyant: the " + id.Words()}
	for _, setting := range append(settings, isolation.Sandbox{UID: app.UID}.Settings()...) {
		args = append(args, "--property="+setting)
	}
	args = append(args, "--", line[0])
	for _, word := range line[1:] {
		args = append(args, strings.ReplaceAll(word, "$", "$$"))
	}
	if out, err := command(ctx, "systemd-run", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemd-run: %w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}

func command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{} // with the daemon's NOTIFY_SOCKET, it would report its exit there
	return cmd
}

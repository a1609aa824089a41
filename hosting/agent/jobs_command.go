//go:build linux && !desk

// This file runs a job's command as `honeyant app exec` would, but under a guard. The guard cannot
// reach into a container, so leftovers there are killed before the next run. A machine that loses
// the service ends its containers itself.

package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/internal/private"
)

// stopTimeout is the time from SIGTERM to SIGKILL.
const stopTimeout = 10 * time.Second

// JobMachine is where a runner runs.
type JobMachine struct {
	Colony  registry.Client
	NodeDir string
	Self    honeyant.NodeID
	Name    string
	Mount   string
}

// Run is the runner's process. It does nothing while another runs the job on this machine.
func (m *JobMachine) Run(ctx context.Context, id spec.JobID, say func(string)) error {
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	lock, err := failover.TakeLock(waiting, filepath.Join(m.NodeDir, "run", "job-"+id.App+":"+id.Label()+".lock"), giveUp)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	patience := database.JobPatience
	if id.Worker {
		patience = database.StartPatience
	}
	database.Await(ctx, m.Colony, id.App, patience, say)
	if ctx.Err() != nil {
		return nil
	}
	r := JobRunner{Colony: m.Colony, Job: id, Self: m.Self, Machine: m.Name, Say: say, Allowed: m.allowsServices,
		Prepare: func(ctx context.Context, live spec.LiveApp, j *spec.Job) (StartJob, *spec.Problem) {
			start, lack := m.prepare(ctx, live, j, lock)
			if lack == nil {
				m.makePrivateDir(id.App, say)
			}
			return start, lack
		}}
	return r.Run(ctx)
}

func (m *JobMachine) allowed() (spec.AllowedRoles, <-chan struct{}) {
	c, _ := spec.LoadAllowedRoles(m.NodeDir) // then there is none
	return c, nil
}

func (m *JobMachine) allowsServices() bool {
	c, _ := m.allowed()
	return c.Services
}

func (m *JobMachine) prepare(ctx context.Context, live spec.LiveApp, j *spec.Job, lock *failover.Lock) (StartJob, *spec.Problem) {
	if lack := m.checkRelease(live.Release); lack != nil {
		return nil, lack
	}
	host := &remote.Host{Self: m.Self, Colony: m.Colony, Consent: m.allowed, Mount: func() string { return m.Mount }}
	if live.RunsAnywhere() { // else no other machine would do better
		if lack := checkProgram(ctx, host, j); lack != nil {
			return nil, lack
		}
	}
	var mark string
	if live.Service != nil && compose.Parse(m.Mount+live.Service.Path, live.Service.Command) != nil {
		mark = "HONEYANT_JOB=" + j.JobID.String()
	}
	args := j.Command
	if j.Worker && mark == "" { // an image need not have this machine's shell
		args = isolation.WithShell(args)
	}
	cmd, err := host.Command(ctx, remote.Command{Target: remote.Target{App: j.App, Worker: j.Worker}, Args: args, Container: j.Container, Mark: mark})
	if err != nil {
		return nil, &spec.Problem{Text: honeyant.Plain(err)}
	}
	spec := failover.GuardSpec{Path: cmd.Path, Args: cmd.Args, Dir: cmd.Dir, User: cmd.SysProcAttr.Credential, UserEnv: cmd.Env,
		StopSignal: syscall.SIGTERM, StopTimeout: stopTimeout}
	if j.Worker { // it may be in the middle of a task, as the application's command may
		spec.StopTimeout = failover.DefaultStopTimeout
	}
	return func(until time.Time) (JobProcess, error) {
		if !endMarked(mark) {
			return nil, errors.New("processes of an earlier run outlive SIGKILL in the container")
		}
		p, err := failover.StartGuard(spec, lock, until)
		if err != nil {
			return nil, err
		}
		return sweeping(p, mark), nil
	}, nil
}

func (m *JobMachine) checkRelease(live spec.Release) *spec.Problem {
	installed, err := installedIn(m.Mount, live.App)
	switch {
	case err != nil:
		return &spec.Problem{Text: "the application's directory cannot be read: " + err.Error()}
	case installed != live.Files:
		return &spec.Problem{Text: fmt.Sprintf("release %d was not installed yet", live.Number), Do: "See: honeyant app ls " + live.App + "."}
	}
	return nil
}

// makePrivateDir only logs a failure, since not every job needs the directory.
func (m *JobMachine) makePrivateDir(app string, say func(string)) {
	tree, err := release.Open(m.Mount, app, 0)
	if err == nil {
		defer tree.Close()
		err = private.MakeDir(tree.Dir)
	}
	if err != nil {
		say("The application has no directory for private files: " + err.Error())
	}
}

func installedIn(mount, app string) (string, error) {
	tree, err := release.Open(mount, app, 0)
	if err != nil {
		return "", err
	}
	defer tree.Close()
	return release.Installed(tree.Dir)
}

// checkProgram looks as the job's user, and with its PATH. A program of the release is the same on
// all machines, so its lack is the job's failure.
func checkProgram(ctx context.Context, host *remote.Host, j *spec.Job) *spec.Problem {
	const missing = 99
	program := j.Command[0]
	if strings.Contains(program, "/") && !filepath.IsAbs(program) {
		return nil
	}
	look := []string{"/bin/sh", "-c", fmt.Sprint(`command -v -- "$1" || exit `, missing), "sh", program}
	cmd, err := host.Command(ctx, remote.Command{Target: remote.Target{App: j.App, Worker: j.Worker}, Args: look})
	if err != nil {
		return &spec.Problem{Text: honeyant.Plain(err)}
	}
	cmd.Stderr = os.Stderr
	if cmd.Run() != nil && cmd.ProcessState.ExitCode() == missing {
		return &spec.Problem{Text: "there is no program " + program, Do: "Install it, or name it by its full path."}
	}
	return nil
}

// swept is a command whose end includes that of its processes in a container.
type swept struct {
	*failover.Guard
	ended chan failover.Outcome
}

func sweeping(p *failover.Guard, mark string) swept {
	s := swept{p, make(chan failover.Outcome, 1)}
	go func() {
		out := <-p.Ended()
		endMarked(mark) // else the next run does not start
		s.ended <- out
	}()
	return s
}

func (s swept) Ended() <-chan failover.Outcome { return s.ended }

// endMarked reports whether no process is left that began with a variable.
func endMarked(mark string) bool {
	const pace, grace, deadline = 100 * time.Millisecond, 3 * time.Second, 6 * time.Second
	signal := syscall.SIGTERM
	for began := time.Now(); time.Since(began) < deadline; time.Sleep(pace) {
		left := remote.Marked(mark)
		if len(left) == 0 {
			return true
		}
		for _, pid := range left {
			_ = syscall.Kill(pid, signal) // it may have ended
		}
		signal = 0
		if time.Since(began) > grace {
			signal = syscall.SIGKILL
		}
	}
	return false
}

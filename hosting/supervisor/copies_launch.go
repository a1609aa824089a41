// This file starts a copy's program in its view, and measures it while it runs.

package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/private"
	"github.com/honeyant/honeyant/internal/worker"
)

// youngPace replaces candidatePace while a copy is younger than that. A deploy may soon follow.
const youngPace = worker.Pulse

func (c *appCopy) start(ctx context.Context, command failover.GuardSpec, lock *failover.Lock, until time.Time) (failover.Process, error) {
	if err := failover.CheckFree(c.client.Port); err != nil {
		return nil, err
	}
	if k := c.container.Load(); k != nil {
		r, err := k.start(c.keeper.live.Load().version, command, lock, until)
		if err != nil {
			return nil, err
		}
		c.guard.Store(int64(r.Pid))
		return c.client.Follow(r), nil
	}
	app, err := spec.LoadApp(ctx, registry.Client{Call: c.call}, c.Release.App)
	if err != nil {
		return nil, err
	}
	view := isolation.ViewOf(&app, c.mount(), agent.LocalRelease(c.NodeDir, c.Release).Dir)
	l := launch{Service: c.Service, Program: command.Path, Args: command.Args, View: &view, Port: c.client.Port}
	l.User, l.UserEnv = command.User, command.UserEnv
	text, err := json.Marshal(l)
	if err != nil {
		return nil, err
	}
	command.Path, command.Args = proc.Self.Program(), []string{os.Args[0], LaunchArgument}
	command.User, command.UserEnv = nil, []string{launchVariable + "=" + string(text)}
	guard, err := failover.StartGuard(command, lock, until)
	if err != nil {
		return nil, err
	}
	c.view.Store(&view)
	c.guard.Store(int64(guard.Pid))
	return c.client.Follow(guard), nil
}

// runCopy is Launch for a copy. No runner waits for its answer, so a failure shows as an exit.
func (l *launch) runCopy(ctx context.Context) error {
	if err := l.addEnvironment(ctx); err != nil {
		return err
	}
	if l.Port != 0 {
		l.UserEnv = append(l.UserEnv, "PORT="+strconv.Itoa(l.Port))
	}
	if root, err := os.OpenRoot("."); err == nil {
		_ = errors.Join(private.MakeDir(root), root.Close()) // else the view makes it, or says why not
	}
	_ = spec.Claim{Dir: ".", Use: spec.ForJob}.Mark() // else sites know it by its path alone
	l.Say(spec.StartLine(l.Release))
	database.Await(ctx, registry.Client{Call: l.call}, l.Release.App, database.StartPatience, l.Say)
	if err := l.enterSandbox(ctx); err != nil {
		return err
	}
	if err := l.View.Enter(); err != nil {
		return err
	}
	return l.becomeCommand(ctx)
}

// enterColonyView keeps a migration from writing where no copy would see it.
func (l *launch) enterColonyView(ctx context.Context) error {
	app, err := spec.LoadApp(ctx, registry.Client{Call: l.call}, l.Release.App)
	if err != nil {
		return err
	}
	if err := l.enterSandbox(ctx); err != nil {
		return err
	}
	if err := isolation.ViewOf(&app, l.mount(), l.Dir).Enter(); err != nil {
		return err
	}
	return launched{}.send(nil)
}

// processes returns those below the copy's guard, and those in its container.
func (c *appCopy) processes(ctx context.Context) []int {
	if !c.client.Runs() {
		return nil
	}
	return append(proc.WithDescendants(int(c.guard.Load()))[1:], c.container.Load().processes(ctx)...)
}

func (c *appCopy) memory() (used, free int64) { return c.used.Load(), c.free.Load() }

// watch also restarts a program that has lost its view, since it would write where nobody reads.
func (c *appCopy) watch(ctx context.Context) {
	memory := gauge{footprint: proc.Process.Footprint}
	for began, pace := time.Now(), youngPace; due(ctx, worker.Align(pace), nil); {
		if time.Since(began) > candidatePace {
			pace = candidatePace
		}
		all := c.processes(ctx)
		c.used.Store(memory.read(ticksOf(all)))
		c.free.Store(freeMemory())
		if view := c.view.Load(); view != nil && len(all) > 0 && hasLeftRoot(all[0]) && !view.Holds(all[0]) {
			c.Say("restarting the command: one of its directories was moved or replaced")
			c.stop()
		}
	}
}

// hasLeftRoot tells the program from its launch, which enters the view first.
func hasLeftRoot(pid int) bool { return !strings.HasPrefix(proc.Of(pid).Status().Text("Uid"), "0\t") }

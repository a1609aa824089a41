//go:build linux && !desk

// A stored definition runs as `honeyant run` would run it. The command of a recipe is this program
// again: it prepares the directory, which only the owner can do, and then becomes the server.

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/lifecycle"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/host/memlimit"
	"github.com/honeyant/honeyant/internal/host/proc"
)

const recipeCommand = "start-recipe"

func serviceRun(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "run DIR", Short: "Stand by for a service of the colony, in the foreground", Args: cobra.ExactArgs(1),
		Long: "Under systemd, the daemon runs this for you. Elsewhere, let a supervisor run it as root, and restart it whenever it ends. " +
			"It waits until this machine can run the service, and ends when the definition changes.",
		Example: "  honeyant service run /srv/colony/db",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT)
			defer stop()
			go memlimit.Trim(ctx)
			err := o.standBy(ctx, args[0])
			if ctx.Err() != nil && errors.Is(err, context.Canceled) {
				return nil
			}
			return err
		},
	}
}

func (o *options) standBy(ctx context.Context, typed string) error {
	daemon := o.client()
	at, err := placeService(ctx, daemon.Call, typed)
	if err == nil && at.mount == "" {
		err = errNotMounted
	}
	if err != nil {
		return err
	}
	stderr := lifecycle.NewLogQueue(os.Stderr)
	defer stderr.Flush()
	say := func(text string) { fmt.Fprintln(stderr, command.Clean("honeyant: "+at.local()+": "+text)) }
	nodeDir, err := filepath.Abs(o.dir)
	if err != nil {
		return err
	}
	service := supervisor.Service{Call: daemon.Call, Say: say, Path: at.path, Dir: at.local(), NodeDir: nodeDir}
	if ran, err := runCopies(ctx, o, service); ran || err != nil {
		return err
	}
	standing, restart := context.WithCancel(ctx)
	defer restart()
	wake := make(chan struct{}, 1)
	data := &supervisor.DataWatch{Service: service, Credential: credential, Restart: restart, Wake: wake}
	host := &supervisor.Host{NodeDir: o.dir, CheckSource: forward.CheckSource, Dir: at.local(), Data: data, Starter: []string{proc.Self.Program(), recipeCommand},
		Mounts: func(ctx context.Context) ([]string, error) { return mountPoints(ctx, daemon.Call) },
		Clear:  func(ctx context.Context, s *spec.Service) { o.clearRemains(ctx, data, s) }}
	defer host.Close()
	var work supervisor.Work
	wall := supervisor.PortWall{Colony: registry.Client{Call: daemon.Call}, Dir: at.local(), NodeDir: nodeDir, Runs: data.Runs, Say: say}
	defer wall.Close()
	shares := &database.Allocator{Colony: registry.Client{Call: daemon.Call}, Mount: at.mount, Program: proc.Self.Program(), Say: say}
	var latest atomic.Pointer[spec.ServiceReport] // a report precedes the runner
	s := supervisor.Standby{Registry: registry.Client{Call: daemon.Call}, Path: at.path, Machine: host, Describe: host.Describe, Say: say, Wake: wake,
		Report: func(ctx context.Context, r spec.ServiceReport) error {
			work.Describe(&r, data.Runs())
			wall.Describe(&r)
			r.Refused = shares.Refused()
			latest.Store(&r)
			return spec.HostingServiceMethod.Call(ctx, daemon.Call, r, nil)
		}}
	var served *spec.Service
	err = s.Run(standing, func(able context.Context, def *spec.Service) error {
		served = def
		// The runner ends by a signal, and it has got those that have ended ctx.
		cancel := context.AfterFunc(able, func() {
			if ctx.Err() == nil {
				_ = syscall.Kill(os.Getpid(), unix.SignalNum("SIG"+def.Signal())) // its own process exists
			}
		})
		defer cancel()
		wall.Raise(def)
		go work.Watch(able, at.local(), def)
		go shares.Run(able, def, func() bool { return latest.Load().Answers })
		return o.runStored(able, data, def, func() spec.ServiceReport { return *latest.Load() }, s.NextRelease)
	})
	if next := s.Next(); served != nil && next != nil {
		agent.RestartOwnUnit(context.WithoutCancel(ctx), served, next)
	}
	return err
}

// clearRemains does what the runner does at its start. If that fails, the port stays a lack.
func (o *options) clearRemains(ctx context.Context, data *supervisor.DataWatch, s *spec.Service) {
	place, err := failover.Find(ctx, o.client(), data.Dir)
	if err != nil {
		return
	}
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	lock, err := failover.TakeLock(ctx, filepath.Join(o.dir, "run", fmt.Sprintf("%d.lock", place.Dir)), giveUp)
	if err != nil { // they belong to another runner
		return
	}
	defer lock.Close()
	if s.Recipe == "" {
		_ = data.Protect(compose.Of(data.Dir, s.Command)).End()
	}
	if lock.Unclean {
		failover.RunDown(failover.GuardSpec{Down: s.Down})
	}
}

// trustedProxies tells Gunicorn and Uvicorn whose X-Forwarded headers count. They believe any local
// program by default, and only those can connect from the forwarder's address.
const trustedProxies = "FORWARDED_ALLOW_IPS"

// firstOpenPort is the lowest one at which every user may listen.
const firstOpenPort = 1024

// flagsOf returns the flags of `honeyant run` for a definition.
func flagsOf(dir string, s *spec.Service) runFlags {
	return runFlags{one: dir, user: s.User, up: s.Up, down: s.Down, stopSignal: s.StopSignal, timeout: s.Timeout, stopTimeout: s.StopTimeout,
		port: s.Port, stored: true}
}

func (o *options) runStored(ctx context.Context, data *supervisor.DataWatch, s *spec.Service, latest func() spec.ServiceReport, next func() spec.Release) error {
	f := flagsOf(data.Dir, s)
	f.def, f.latest, f.data = s, latest, data
	f.replaced = func() bool { return errors.Is(context.Cause(ctx), supervisor.ErrChanged) && !next().InCopies() }
	spec, err := f.storedCommand(s)
	if err != nil {
		return err
	}
	code, err := f.run(ctx, o, spec)
	if err == nil && code != 0 {
		return command.Silent(code)
	}
	return err
}

// storedCommand returns what the guard starts for a definition.
func (f *runFlags) storedCommand(s *spec.Service) (none failover.GuardSpec, _ error) {
	var args []string
	dir := f.one
	if s.Recipe == "" {
		args = supervisor.StartCommand(dir, s)
	} else {
		sockets := "/run/" + s.Unit()
		if err := errors.Join(os.MkdirAll(sockets, 0o755), os.Chown(sockets, int(s.UID), -1)); err != nil {
			return none, err
		}
		args = []string{proc.Self.Program(), recipeCommand, s.Recipe, dir, strconv.Itoa(s.Port), sockets}
	}
	spec, err := f.check(args)
	if err != nil {
		return none, err
	}
	if s.Recipe != "" {
		spec.UserEnv = append(spec.UserEnv, database.VerifierVariable+"="+s.Verifier)
	}
	if s.HasOwnUser() {
		spec.UserEnv = append(spec.UserEnv, "HOME="+dir)
		spec.LowPort = s.Port != 0 && s.Port < firstOpenPort && s.Release.App == ""
	}
	if _, chosen := os.LookupEnv(trustedProxies); !chosen && s.Recipe == "" {
		spec.UserEnv = append(spec.UserEnv, trustedProxies+"=127.0.0.1,::1,"+forward.Source)
	}
	return spec, nil
}

// newStartRecipe returns the command of a recipe's service.
func newStartRecipe() *cobra.Command {
	return &cobra.Command{
		Use: recipeCommand + " RECIPE DIR PORT SOCKETS", Short: "Prepare a database and start its server; honeyant service run starts this", Args: cobra.ExactArgs(4), Hidden: true,
		Example: "  honeyant " + recipeCommand + " redis /srv/colony/cache 6379 /run/cache",
		RunE: func(cmd *cobra.Command, args []string) error {
			r, unknown := database.RecipeNamed(args[0])
			port, bad := strconv.Atoi(args[2])
			s := database.Server{Recipe: r, Dir: args[1], Port: port, RunDir: args[3], Verifier: os.Getenv(database.VerifierVariable)}
			if errors.Join(unknown, bad, os.Unsetenv(database.VerifierVariable)) != nil || s.Verifier == "" {
				return command.Usagef("only honeyant service run starts this")
			}
			syscall.Umask(0o077)
			line, err := s.Prepare(cmd.Context(), func(text string) { fmt.Fprintln(os.Stderr, command.Clean("honeyant: "+s.Dir+": "+text)) })
			if err != nil {
				return err
			}
			// The signal at the guard's death belongs to a thread, and only this one survives.
			runtime.LockOSThread()
			if err := errors.Join(unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(syscall.SIGKILL), 0, 0, 0), cmd.Context().Err()); err != nil {
				return err
			}
			return syscall.Exec(line[0], line, s.Environment())
		},
	}
}

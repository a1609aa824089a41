//go:build linux && !desk

// This file is `honeyant service run` for an application in copies.

package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

// runCopies does nothing unless the service is such an application.
func runCopies(ctx context.Context, o *options, s supervisor.Service) (ran bool, _ error) {
	keeper := &supervisor.Copies{Service: s,
		Host: func() *supervisor.Host {
			return &supervisor.Host{NodeDir: o.dir, CheckSource: forward.CheckSource, Dir: s.Dir,
				Mounts: func(ctx context.Context) ([]string, error) { return mountPoints(ctx, s.Call) }}
		},
		Command: func(def *spec.Service) (failover.GuardSpec, error) {
			f := flagsOf(s.Dir, def)
			return f.storedCommand(def)
		},
		Report: func(ctx context.Context, r spec.ServiceReport) error {
			return spec.HostingServiceMethod.Call(ctx, s.Call, r, nil)
		}}
	def, err := keeper.Open(ctx)
	if err != nil || !def.Release.InCopies() {
		return false, err
	}
	place, err := failover.Find(ctx, o.client(), s.Dir)
	if err != nil {
		return true, err
	}
	lock, err := failover.TakeLock(ctx, filepath.Join(o.dir, "run", fmt.Sprintf("%d.lock", place.Dir)), func() {
		s.Say("waiting for another runner on this machine, or for the processes that it has left")
	})
	if err != nil {
		return true, err
	}
	defer lock.Close()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGHUP) // neither is a reason to stop
	go stayInMemory()
	runtime.GOMAXPROCS(1) // see runFlags.run
	if next := keeper.Run(ctx); next != nil {
		agent.RestartOwnUnit(context.WithoutCancel(ctx), def, next)
	}
	return true, nil
}

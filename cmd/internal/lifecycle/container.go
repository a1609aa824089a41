// This file runs the daemon, the gateway and the applications in a container, which has no service
// manager. Each stops only after those that use it.

package lifecycle

import (
	"context"
	"errors"
	"log/slog"
	"os"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/bootstrap"
	"github.com/honeyant/honeyant/provision/container"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

// RunContainer serves as the environment says. enter is called if dir is in no colony yet.
func RunContainer(ctx context.Context, dir string, enter func(context.Context, *container.Settings, *slog.Logger) error) error {
	stderr := NewLogQueue(os.Stderr)
	defer stderr.Flush()
	log := slog.New(slog.NewTextHandler(stderr, nil))
	err := container.AwaitKey(ctx, dir, log)
	if err != nil {
		return err
	}
	s, err := container.Read(dir, os.Environ())
	for _, name := range container.Secrets {
		err = errors.Join(err, os.Unsetenv(name))
	}
	if err == nil {
		err = s.Check(ctx)
	}
	if err == nil && !s.Member() {
		err = enter(ctx, s, log)
	}
	if err == nil {
		err = s.Apply()
	}
	if err == nil {
		err = s.AwaitHolder(ctx, log)
	}
	if err != nil {
		return err
	}
	s.LogWarnings(log)
	go s.ReviveApplications(ctx, log)
	// The gateway outlasts the applications, and the daemon outlasts both.
	gateway, stopGateway := context.WithCancel(context.WithoutCancel(ctx))
	defer stopGateway()
	daemon, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	context.AfterFunc(ctx, func() {
		s.OutlastApplications(log)
		stopGateway()
	})
	go func() {
		s.RunGateway(gateway, log)
		<-gateway.Done()
		stop()
	}()
	return Serve(daemon, dir, log, s.Held, s.Findings)
}

// RunPod forms a colony with the other pods, and serves. name is that of this pod.
func RunPod(asked context.Context, dir, name string) error {
	api, err := kubeapi.InCluster()
	if err != nil {
		return command.Usage(err)
	}
	ctx, stop := context.WithCancelCause(asked)
	defer stop(nil)
	p := container.Pod{Stop: stop, Daemon: bootstrap.Daemon{API: api, Pod: name, Dir: dir, Log: slog.New(slog.NewTextHandler(os.Stderr, nil))}}
	err = p.Prepare(ctx)
	if err != nil {
		return err
	}
	err = p.Attend(ctx)
	if err != nil {
		return err
	}
	err = RunContainer(ctx, dir, p.Enter)
	if err != nil && config.WasRemoved(dir) { // the daemon's own error would keep it stopped
		return errors.New("this machine was removed from the colony; it joins anew at its next start")
	}
	if asked.Err() == nil {
		err = errors.Join(context.Cause(ctx), err)
	}
	return err
}

//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/frontend/fuse/holder"
	"github.com/honeyant/honeyant/internal/deploy/container"
	"github.com/honeyant/honeyant/internal/util/logqueue"
)

// newContainer returns the commands that the image runs.
func newContainer(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "container", Short: "set this machine up from the environment, and serve; the image runs this", Args: cobra.NoArgs, Hidden: true,
		Long:    "Creates or joins a colony, then runs the daemon and the gateway. `honeyant help containers` lists the variables.",
		Example: "  HONEYANT_MOUNT=/srv/colony honeyant container",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return container.Supervise(cmd.Context(), o.dir, func(ctx context.Context) error { return runContainer(ctx, o.dir, container.Enter) })
		},
	}
	c.AddCommand(containerPod(o), &cobra.Command{
		Use: "holder", Short: "keep the mounts open while the daemon's container is replaced", Args: cobra.NoArgs,
		Long:    "Runs in a container of its own, with the daemon's volumes and privileges. Give the daemon HONEYANT_HOLDER=yes.",
		Example: "  honeyant container holder",
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := container.Stay(cmd.Context(), o.dir)
			if err != nil {
				return err
			}
			for cmd.Context().Err() == nil {
				if err := hold(cmd.Context(), o.dir); err != nil && !errors.Is(err, holder.ErrNoDaemon) {
					return err
				}
			}
			return nil
		},
	}, &cobra.Command{
		Use: "health", Short: "exit with 0 if the daemon answers and has its mounts", Args: cobra.NoArgs,
		Long:    "The health check of the Compose file. For the health of the colony, use `honeyant status`.",
		Example: "  honeyant container health",
		RunE:    func(cmd *cobra.Command, _ []string) error { return container.Health(cmd.Context(), o.dir) },
	})
	return c
}

// runContainer serves as the environment says. enter is called if dir is in no colony yet.
func runContainer(ctx context.Context, dir string, enter func(context.Context, *container.Settings, *slog.Logger) error) error {
	stderr := logqueue.New(os.Stderr)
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
	return serve(daemon, dir, log, s.Held, s.Findings)
}

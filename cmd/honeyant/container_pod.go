//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/deploy/bootstrap"
	"github.com/honeyant/honeyant/internal/deploy/container"
	"github.com/honeyant/honeyant/internal/deploy/kubeapi"
)

func containerPod(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "pod NAME", Short: "form a colony with the other pods of the DaemonSet, and serve", Args: cobra.ExactArgs(1),
		Long:    "The manifest honeyant.yaml runs this. NAME is this pod's. See: honeyant help kubernetes",
		Example: "  honeyant container pod daemon-x7k2p",
		RunE: func(cmd *cobra.Command, args []string) error {
			return container.Supervise(cmd.Context(), o.dir, func(ctx context.Context) error { return runPod(ctx, o, args[0]) })
		},
	}
}

func runPod(asked context.Context, o *options, name string) error {
	api, err := kubeapi.InCluster()
	if err != nil {
		return command.Usage(err)
	}
	ctx, stop := context.WithCancelCause(asked)
	defer stop(nil)
	p := container.Pod{Stop: stop, Daemon: bootstrap.Daemon{API: api, Pod: name, Dir: o.dir, Log: slog.New(slog.NewTextHandler(os.Stderr, nil))}}
	err = p.Prepare(ctx)
	if err != nil {
		return err
	}
	err = p.Attend(ctx)
	if err != nil {
		return err
	}
	err = runContainer(ctx, o.dir, p.Enter)
	if err != nil && config.WasRemoved(o.dir) { // the daemon's own error would keep it stopped
		return errors.New("this machine was removed from the colony; it joins anew at its next start")
	}
	if asked.Err() == nil {
		err = errors.Join(context.Cause(ctx), err)
	}
	return err
}

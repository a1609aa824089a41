//go:build linux && !desk

package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/parse"
)

func newWorker(o *options) *cobra.Command {
	c := &cobra.Command{Use: "worker", Short: "Manage background jobs"}
	c.AddCommand(&cobra.Command{
		Use: "ls", Short: "List jobs", Args: cobra.NoArgs,
		Example: "  honeyant worker ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printAnswer(cmd.Context(), o, api.WorkerLsMethod, api.None{}, func(workers []api.WorkerStatus) {
				rows := [][]string{}
				for _, w := range workers {
					pace := "-"
					if w.PacePercent > 0 {
						pace = fmt.Sprintf("%.0f%%", w.PacePercent)
					}
					rows = append(rows, []string{w.Name, w.State, pace, w.Progress, w.Error})
				}
				command.PrintWideTable(os.Stdout, []string{"worker", "state", "pace", "progress", "last error"}, rows, "last error")
			})
		},
	})
	for _, verb := range []struct {
		use, short string
		method     endpoint.Method[handlers.WorkerRequest, api.None]
	}{
		{"pause", "Pause a job until it is resumed", handlers.WorkerPauseMethod},
		{"resume", "Resume a job, and let it look for work now", handlers.WorkerResumeMethod},
	} {
		c.AddCommand(&cobra.Command{
			Use: verb.use + " NAME", Short: verb.short, Args: cobra.ExactArgs(1),
			Example: "  honeyant worker " + verb.use + " heal",
			RunE: func(cmd *cobra.Command, args []string) error {
				return verb.method.Call(cmd.Context(), o.client().Call, handlers.WorkerRequest{Name: args[0]}, nil)
			},
		})
	}
	c.AddCommand(&cobra.Command{
		Use: "pace NAME SHARE", Short: "Limit the share of time a job may run", Args: cobra.ExactArgs(2),
		Long:    "Limits a job to between 1% and 100% of the time, to reduce its effect on programs. The limit survives restarts; auto restores the default.",
		Example: "  honeyant worker pace balance 100%\n  honeyant worker pace balance auto",
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[1] == "auto" {
				return handlers.WorkerPaceMethod.Call(cmd.Context(), o.client().Call, handlers.WorkerRequest{Name: args[0], Auto: true}, nil)
			}
			share, err := parse.Number(strings.TrimSuffix(args[1], "%"), parse.Point)
			if err != nil {
				return honeyant.E("honeyant worker pace", honeyant.Invalid, args[1], errors.New("expected a percentage, such as 50%, or auto"))
			}
			return handlers.WorkerPaceMethod.Call(cmd.Context(), o.client().Call, handlers.WorkerRequest{Name: args[0], Percent: share}, nil)
		},
	})
	return c
}

package main

import (
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/gateway/graceful"
	"github.com/honeyant/honeyant/internal/inflight"
)

func newStop(o *options) *cobra.Command {
	var escalate string
	c := &cobra.Command{
		Use: "stop", Short: "Stop all gateway processes", Args: cobra.NoArgs,
		Long: "Sends TERM (drain and exit), then INT (exit now), then KILL to each gateway process in the " +
			"control directory and to its children. Processes are identified by PID and start time, so a " +
			"reused PID is never signalled.",
		Example: "  honeyant gateway stop\n  honeyant gateway stop --escalate TERM:10s,INT:5s,KILL",
		RunE: func(cmd *cobra.Command, _ []string) error {
			steps, err := graceful.ParseSteps(escalate)
			if err != nil {
				return command.Usagef("--escalate: %v", err)
			}
			instances, err := o.client().Dir.Instances()
			if err != nil {
				return err
			}
			report := func(line string) { fmt.Fprintln(os.Stderr, line) }
			type row struct {
				graceful.Process
				graceful.Stopped
			}
			var all []row
			for _, at := range instances {
				stopped, err := graceful.Stop(cmd.Context(), at.Process, steps, report)
				if err != nil {
					return err
				}
				all = append(all, row{at.Process, stopped})
			}
			if o.json {
				return command.PrintJSON(os.Stdout, all)
			}
			for _, r := range all {
				how := "had ended already"
				if r.By != "" {
					how = fmt.Sprintf("ended by %s after %s", r.By, r.After.Round(time.Millisecond))
				}
				fmt.Printf("process %d %s\n", r.PID, how)
			}
			return nil
		},
	}
	// TERM drains, which takes its limit and a little; a text, so that --help shows the form.
	steps := graceful.DefaultSteps()
	defaults := fmt.Sprintf("%s:%s,%s:%s,%s", graceful.SignalName(unix.SIGTERM), inflight.Defaults().Drain+3*time.Second,
		graceful.SignalName(unix.SIGINT), steps[1].Limit, graceful.SignalName(unix.SIGKILL))
	c.Flags().StringVar(&escalate, "escalate", defaults, "signals to send, and how long to wait after each")
	return c
}

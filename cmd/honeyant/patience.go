//go:build linux && !desk

package main

import (
	"cmp"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta/timeouts"
)

func newPatience(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "patience [TIME|off]", Short: "Show or set how long the colony waits for a silent machine",
		Long: "A machine that is paused or cut off keeps the files that it is changing, its locks, its owned directories and " +
			"its services for TIME: 5s to 15s. With off, the default, it loses them after 1.5 to 6 s.\n\n" +
			"In return, a machine that really fails holds up what it had for TIME, and a failed leader holds up all files. " +
			"The setting applies to the whole colony at once. Each machine's call_deadline must be 10 s longer.\n\n" +
			"Without an argument, shows the setting and the week's longest silence.",
		Example:   "  honeyant patience\n  honeyant patience 10s\n  honeyant patience off",
		Args:      cobra.MaximumNArgs(1),
		ValidArgs: []string{"off", "5s", "10s", "15s"},
		RunE: func(cmd *cobra.Command, args []string) error {
			show := func(s *api.PatienceStatus) { status.Patience(os.Stdout, cmp.Or(s, new(api.PatienceStatus))) }
			if len(args) == 0 {
				return printAnswer(cmd.Context(), o, api.PatienceGetMethod, api.None{}, show)
			}
			wait, err := readPatience(args[0])
			if err != nil {
				return err
			}
			return printAnswer(cmd.Context(), o, api.PatienceSetMethod, api.PatienceRequest{Wait: wait}, show)
		},
	}
}

func readPatience(text string) (time.Duration, error) {
	if text == "off" {
		return 0, nil
	}
	wait, err := parse.Duration(text)
	if err != nil {
		return 0, command.Usagef("%q: want a time from %s to %s with its unit, or off", text, timeouts.Least, timeouts.Most)
	}
	if err := timeouts.Check(wait); err != nil {
		return 0, command.Usagef("%w", err)
	}
	return wait, nil
}

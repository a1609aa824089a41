//go:build linux && !desk

package main

import (
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/cli/status"
	"github.com/honeyant/honeyant/internal/ui/typed"
	"github.com/honeyant/honeyant/internal/util/patience"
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
			method := "patience.get"
			var params any
			if len(args) > 0 {
				wait, err := readPatience(args[0])
				if err != nil {
					return err
				}
				method = "patience.set"
				params = admin.PatienceRequest{Wait: wait}
			}
			return printAnswer(cmd.Context(), o, method, params, func(s admin.PatienceStatus) {
				status.Patience(os.Stdout, &s)
			})
		},
	}
}

func readPatience(text string) (time.Duration, error) {
	if text == "off" {
		return 0, nil
	}
	wait, err := typed.Duration(text)
	if err != nil {
		return 0, command.Usagef("%q: want a time from %s to %s with its unit, or off", text, patience.Least, patience.Most)
	}
	if err := patience.Check(wait); err != nil {
		return 0, command.Usagef("%w", err)
	}
	return wait, nil
}

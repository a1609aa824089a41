package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/provision/fleet"
)

func newUpgrade(o *options) *cobra.Command {
	var hold, finish, yes bool
	var flags fleetFlags
	back := false
	c := &cobra.Command{
		Use: "upgrade [USER@HOST...]", Short: "Upgrade machines one by one, or show the progress",
		Long: "With machines as arguments, copies this program to them over ssh, as " + "`honeyant up`" + " does, and restarts one daemon at a time. It waits until the colony can spare each machine. " +
			"If a machine fails to start, it is rolled back and the upgrade stops. --back restores the " +
			"previous version on all of them. Installed gateways get the honeyant-gateway that lies beside this program.\n\n" +
			"This version and 0.8.0 can run together. New data formats stay disabled until you run " +
			"--finish. After that, no machine can be rolled back.\n\n" +
			"A colony with the formats of an older release cannot be upgraded one by one. The command asks, stops all its machines, installs this version and starts them. " +
			"There is no way back from that, so it finishes at once. A script must say --yes.\n\n" +
			"An upgrade also closes the files, ports and directories that older releases have left open. The command lists them first, each with the command that keeps it open, " +
			"and asks if it has a terminal. --finish waits until they are closed.\n\n" +
			"Without arguments, shows the progress of a manual upgrade. In a manual upgrade, new formats " +
			"are enabled a minute after the last machine is upgraded, unless you run --hold first.",
		Example: "  honeyant upgrade root@10.0.0.1 root@10.0.0.2 root@10.0.0.3\n  honeyant upgrade --back root@10.0.0.1 root@10.0.0.2 root@10.0.0.3\n  honeyant upgrade --finish root@10.0.0.1\n  honeyant upgrade --hold\n  honeyant upgrade",
		RunE: func(cmd *cobra.Command, args []string) error {
			if hold && finish || back && finish {
				return command.Usagef("use only one of --hold, --finish and --back")
			}
			if len(args) > 0 {
				return upgradeFleet(cmd.Context(), &flags, args, fleet.Change{Back: back, Finish: finish, Agree: agreeToCloses(yes), AgreeToStop: agreeToStop(yes)})
			}
			if back {
				return command.Usagef("name the machines to roll back: honeyant upgrade --back USER@HOST...")
			}
			return showUpgrade(cmd, o, hold, finish)
		},
	}
	c.Flags().BoolVar(&hold, "hold", false, "keep new formats disabled, so that machines can be rolled back")
	c.Flags().BoolVar(&finish, "finish", false, "enable new formats once all machines support them")
	c.Flags().BoolVar(&back, "back", false, "roll the machines back to their previous version")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask before closing what is open, or before stopping an older colony")
	c.Flags().Bool(fleet.ListFlag, false, "only list what the upgrade will close")
	c.Flags().Lookup(fleet.ListFlag).Hidden = true
	c.Flags().Bool(fleet.StoredFlag, false, "only print what this machine has stored about its colony")
	c.Flags().Lookup(fleet.StoredFlag).Hidden = true
	flags.add(c.Flags())
	return c
}

// agreeToCloses lets a script go on, since it may be older than this question.
func agreeToCloses(yes bool) func(list string) error {
	return func(list string) error {
		for line := range strings.Lines(list) {
			fmt.Fprintln(os.Stderr, command.Clean(strings.TrimRight(line, "\n")))
		}
		if yes || !command.IsTerminal(os.Stdin) || agrees() {
			return nil
		}
		return command.Usagef("nothing was changed")
	}
}

// agreeToStop is agreeToCloses, but a script must have said --yes.
func agreeToStop(yes bool) func(notice string) error {
	return func(notice string) error {
		err := agreeToCloses(yes)(notice)
		if err == nil && !yes && !command.IsTerminal(os.Stdin) {
			return command.Usagef("nothing was changed; to stop all machines without a question, add --yes")
		}
		return err
	}
}

func upgradeFleet(ctx context.Context, flags *fleetFlags, hosts []string, change fleet.Change) error {
	opts, err := flags.options(hosts)
	if err != nil {
		return err
	}
	text, err := fleet.Upgrade(ctx, opts, change)
	for line := range strings.Lines(text) {
		fmt.Println(command.Clean(strings.TrimSpace(line)))
	}
	return err
}

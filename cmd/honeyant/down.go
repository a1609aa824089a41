package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/fleet"
)

func newDown(o *options) *cobra.Command {
	var flags fleetFlags
	var yes, force bool
	c := &cobra.Command{
		Use: "down USER@HOST...", Short: "Remove machines and uninstall honeyant over ssh", Args: cobra.MinimumNArgs(1),
		Long: "Moves a machine's data to the others, verifies it, and removes the machine from the colony. " +
			"Then deletes the program, the service, the firewall rule, the node directory and a gateway that up has installed. Repeat the " +
			"command to resume after an interruption.\n\n" +
			"Use --force for the last machine, or for one that was already removed. Data stored only on " +
			"that machine is lost.",
		Example: "  honeyant down root@10.0.0.3",
		RunE: func(cmd *cobra.Command, args []string) error {
			plan := fmt.Sprintf("These machines will leave their colony, and honeyant will be uninstalled: %s", strings.Join(args, ", "))
			if force {
				plan += "\nWith --force, data stored only on them is LOST."
			}
			if err := confirm(plan, yes); err != nil {
				return err
			}
			opts, err := flags.options(args)
			if err != nil {
				return err
			}
			return fleet.Down(cmd.Context(), opts, force)
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	c.Flags().BoolVar(&force, "force", false, "proceed even if the colony is unreachable or these are its last machines")
	flags.add(c.Flags())
	return c
}

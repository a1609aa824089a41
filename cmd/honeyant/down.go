package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/provision/fleet"
)

func newDown(o *options) *cobra.Command {
	var flags fleetFlags
	var yes, force, forget bool
	c := &cobra.Command{
		Use: "down USER@HOST...", Short: "Remove machines and uninstall honeyant over ssh", Args: cobra.MinimumNArgs(1),
		Long: "Moves a machine's data to the others, verifies it, and removes the machine from the colony. " +
			"Then deletes the program, the service, the firewall rule, the node directory and a gateway that up has installed. Repeat the " +
			"command to resume after an interruption.\n\n" +
			"The command shows what the removal costs, and asks for confirmation. It refuses in these cases, unless you add --force:\n\n" +
			"  all machines are named   the colony ends, and all its files are deleted\n" +
			"  there is no leader       what is only on the named machines is lost\n" +
			"  too few machines remain  files keep fewer copies than their policy asks for\n" +
			"  it has local data        a service loses what is only on the machine's own disk\n" +
			"  it was already removed   its old data is deleted\n\n" +
			"It never takes the last copy of a file from a colony that works and goes on.",
		Example: "  honeyant down root@10.0.0.3\n  honeyant down --force root@10.0.0.1 root@10.0.0.2",
		RunE: func(cmd *cobra.Command, args []string) error {
			if forget {
				err := fleet.Forget(fleet.Options{Hosts: args, Remember: colonyFile()})
				if err == nil {
					fmt.Fprintf(os.Stderr, "This machine has forgotten %s. Nothing was changed there.\n", strings.Join(args, ", "))
				}
				return err
			}
			opts, err := flags.options(args)
			if err != nil {
				return err
			}
			opts.Confirm = func(cost string) error {
				lines := strings.Split(cost, "\n")
				for i := range lines {
					lines[i] = command.Clean(lines[i])
				}
				return confirm(strings.Join(lines, "\n"), yes)
			}
			return fleet.Down(cmd.Context(), opts, force)
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	c.Flags().BoolVar(&force, "force", false, "proceed even if the colony is unreachable, gets too small, or ends")
	c.Flags().BoolVar(&forget, "forget", false, "leave the machines as they are, and only take them off this machine's list of colonies")
	flags.add(c.Flags())
	return c
}

package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/fleet"
	"github.com/honeyant/honeyant/frontend/fuse"
	"github.com/honeyant/honeyant/node/commands"
)

func newUpgrade(o *options) *cobra.Command {
	var req commands.UpgradeRequest
	var flags fleetFlags
	back := false
	c := &cobra.Command{
		Use: "upgrade [USER@HOST...]", Short: "Bring machines to this version one by one, or tell how far that is",
		Long: `With machines: copies this program to them over ssh, as ` + "`honeyant up`" + ` does, and restarts their daemons one after the other,
each only when the colony has all its copies and can do without it. A machine that does not come up with the new version gets
the old one again, and the rest are left as they are. --back lets all run the version from before.

Old and new versions serve one colony meanwhile. The formats of the new version are held back until you say --finish; from then on
no machine can go back.

Without machines: tells how far an upgrade is that you do by hand, on any machine of the colony. There the new formats are used a minute
after the last machine runs the new version, unless you say --hold before.`,
		Example: "  honeyant upgrade root@10.0.0.1 root@10.0.0.2 root@10.0.0.3\n  honeyant upgrade --back root@10.0.0.1 root@10.0.0.2 root@10.0.0.3\n  honeyant upgrade --finish root@10.0.0.1\n  honeyant upgrade --hold\n  honeyant upgrade",
		RunE: func(cmd *cobra.Command, args []string) error {
			if req.Hold && req.Finish || back && req.Finish {
				return command.Usagef("say only one of --hold, --finish and --back")
			}
			if len(args) > 0 {
				return upgradeFleet(cmd.Context(), &flags, args, fleet.Change{Back: back, Finish: req.Finish})
			}
			if back {
				return command.Usagef("name the machines that shall go back: honeyant upgrade --back USER@HOST...")
			}
			var r commands.UpgradeReply
			if err := o.client().Call(cmd.Context(), "upgrade", req, &r); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, r)
			}
			fmt.Println(r.Text())
			return nil
		},
	}
	c.Flags().BoolVar(&req.Hold, "hold", false, "do not use new formats yet, so that each machine can go back to its old version")
	c.Flags().BoolVar(&req.Finish, "finish", false, "use new formats as soon as all machines know them")
	c.Flags().BoolVar(&back, "back", false, "let the machines run the version from before their last upgrade")
	flags.add(c.Flags())
	return c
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

// newSeal prepares the mounts of the first version for the restart of its daemon, which leaves the
// bare directories behind.
func newSeal() *cobra.Command {
	return &cobra.Command{
		Use: "seal PATH...", Short: "keep programs out of the directory below a mount; honeyant upgrade runs this", Args: cobra.MinimumNArgs(1), Hidden: true,
		Example: "  honeyant seal /srv/colony",
		RunE: func(_ *cobra.Command, args []string) error {
			for _, path := range args {
				if err := fuse.Seal(path); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

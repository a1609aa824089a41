package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
)

func newFsck(o *options) *cobra.Command {
	confirmed, yes := false, false
	c := &cobra.Command{
		Use: "fsck", Short: "Compare the metadata with what is on the disks", Args: cobra.NoArgs,
		Long: "Checks the metadata and compares it with every store. Changes nothing.\n\n" +
			"  missing   an expected copy is absent; it is recreated automatically\n" +
			"  unknown   no file uses this copy; it is quarantined for a day, then deleted\n\n" +
			"Unknown copies from before a promotion or metadata restore are kept, because a returning " +
			"machine may still know their files. --confirm-incarnation releases them.\n\n" +
			"Exit codes:\n" +
			"  0  no problems\n" +
			"  1  data is missing or damaged\n" +
			"  3  a store did not answer",
		Example: "  honeyant fsck\n  honeyant fsck --confirm-incarnation",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if confirmed {
				return confirmIncarnation(cmd.Context(), o, yes)
			}
			var r admin.FsckReport
			if err := o.client().Call(cmd.Context(), "fsck", nil, &r); err != nil {
				return err
			}
			if o.json {
				if err := command.PrintJSON(os.Stdout, r); err != nil {
					return err
				}
			} else {
				showFsck(&r)
			}
			if _, code := fsckVerdict(&r); code != command.Done {
				return command.Silent(code)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&confirmed, "confirm-incarnation", false, "release unused replicas from before the last promotion or restore")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}

func confirmIncarnation(ctx context.Context, o *options, yes bool) error {
	err := confirm("Unused replicas from before the last promotion or restore will be quarantined\n"+
		"and deleted a day later. Files that only a lost node knew cannot be recovered then.", yes)
	if err != nil {
		return err
	}
	var incarnation uint32
	if err := o.client().Call(ctx, "fsck.confirm", nil, &incarnation); err != nil {
		return err
	}
	if o.json {
		return command.PrintJSON(os.Stdout, map[string]uint32{"incarnation": incarnation})
	}
	command.Printf(os.Stdout, "Confirmed for what was made before incarnation %d.\n", incarnation)
	return nil
}

func showFsck(r *admin.FsckReport) {
	command.Printf(os.Stdout, "%d inodes, %d chunks, %d replicas (%s)\n", r.Inodes, r.Chunks, r.Replicas, bytesText(int64(r.ReplicaBytes)))
	for _, f := range r.Faults {
		command.Printf(os.Stdout, "fault: %s\n", f)
	}
	command.Printf(os.Stdout, "missing replicas %d, unknown replicas %d (%d in quarantine)\n", r.Missing, r.Unknown, r.Quarantined)
	for _, s := range r.StoresSkipped {
		command.Printf(os.Stdout, "not reached: %s\n", s)
	}
	if text, _ := fsckVerdict(r); text != "" {
		command.Printf(os.Stdout, "%s\n", text)
	}
}

// fsckVerdict returns the last line, empty if the others say enough, and the exit code.
func fsckVerdict(r *admin.FsckReport) (text string, code int) {
	switch {
	case r.Bad():
		return "", command.Failed
	case len(r.StoresSkipped) > 0:
		return "The reachable stores are fine. Start the other machines and run this again to check theirs.", command.Unreachable
	}
	return "All is well.", command.Done
}

func newScrub(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "scrub", Short: "Read and verify every copy now", Args: cobra.NoArgs,
		Long:    "Starts a scrub of all stores now. Damaged copies are replaced from good ones. `honeyant worker ls` shows the progress.",
		Example: "  honeyant scrub && honeyant worker ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.client().Call(cmd.Context(), "scrub", nil, nil); err != nil {
				return err
			}
			return o.done("Scrub started; honeyant worker ls shows the progress.")
		},
	}
}

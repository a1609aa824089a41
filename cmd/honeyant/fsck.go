//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/internal/parse"
)

func newFsck(o *options) *cobra.Command {
	confirmed, giveUp, yes := false, false, false
	c := &cobra.Command{
		Use: "fsck [--give-up PATH]", Short: "Compare the metadata with what is on the disks",
		Args: func(cmd *cobra.Command, args []string) error {
			if giveUp {
				return cobra.MaximumNArgs(1)(cmd, args)
			}
			return cobra.NoArgs(cmd, args)
		},
		Long: "Checks the metadata, and compares it between the machines and with every store. Checks that each bucket can restore the colony. " +
			"It goes on if you interrupt the command; run it again to follow it.\n\n" +
			"  lost      a file has data without a sound copy; reading that part fails\n" +
			"  waiting   a file cannot be used until the sync log with its last second is back\n" +
			"  missing   an expected copy is absent; it is recreated automatically\n" +
			"  unknown   no file uses this copy; it is quarantined for a day, then deleted\n\n" +
			"--give-up deletes the lost files and ends the alarm. Copy what you need of them first. Their " +
			"versions in snapshots and in the trash stay unreadable. With the PATH of a waiting file, it only " +
			"ends that wait: the file stays, without its last second.\n\n" +
			"After a promotion, a metadata restore or many crashes, unknown copies may still be needed. " +
			"The colony keeps them until you run --confirm-incarnation. See: honeyant help failures\n\n" +
			"Exit codes:\n" +
			"  0  no problems\n" +
			"  1  data is missing or damaged\n" +
			"  3  a store did not answer, a file waits, or the leader changed",
		Example: "  honeyant fsck\n  honeyant fsck --give-up\n  honeyant fsck --give-up /db/shop.db\n  honeyant fsck --confirm-incarnation",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) > 0:
				return releaseWaiting(cmd.Context(), o, args[0], yes)
			case confirmed:
				return confirmIncarnation(cmd.Context(), o, yes)
			}
			var r api.FsckReport
			if err := api.FsckMethod.Query(cmd.Context(), o.console().RunJob, &r); err != nil {
				return err
			}
			if err := recovery.ShowLost(cmd.Context(), o.console(), &r, giveUp); err != nil {
				return err
			}
			if giveUp {
				return recovery.GiveUpLost(cmd.Context(), o.console(), &r, func(plan string) error { return confirm(plan, yes) })
			}
			if _, code := recovery.FsckVerdict(&r); code != command.Done {
				return command.Silent(code)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&confirmed, "confirm-incarnation", false, "release unused replicas that crashes, a promotion or a restore have left")
	c.Flags().BoolVar(&giveUp, "give-up", false, "delete the lost files and end the alarm about them")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	c.MarkFlagsMutuallyExclusive("confirm-incarnation", "give-up")
	return c
}

func confirmIncarnation(ctx context.Context, o *options, yes bool) error {
	err := confirm("Unused replicas that crashes, a promotion or a restore have left will be quarantined\n"+
		"and deleted a day later. Files that only a lost node knew cannot be recovered then.\n"+
		"A far zone that has the recovery points of another copy of the colony loses them.", yes)
	if err != nil {
		return err
	}
	var incarnation uint32
	if err := api.FsckConfirmMethod.Query(ctx, o.client().Call, &incarnation); err != nil {
		return err
	}
	if o.json {
		return command.PrintJSON(os.Stdout, map[string]uint32{"incarnation": incarnation})
	}
	command.Printf(os.Stdout, "Confirmed for what was made before incarnation %d, and for what writers have abandoned so far.\n", incarnation)
	return nil
}

func newScrub(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "scrub", Short: "Read and verify every copy now", Args: cobra.NoArgs,
		Long:    "Starts a scrub of all stores now. Damaged copies are replaced from good ones. `honeyant worker ls` shows the progress.",
		Example: "  honeyant scrub && honeyant worker ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := api.ScrubMethod.Query(cmd.Context(), o.client().Call, nil); err != nil {
				return err
			}
			return o.done("Scrub started; honeyant worker ls shows the progress.")
		},
	}
}

// releaseWaiting ends the wait of a file for its sync log.
func releaseWaiting(ctx context.Context, o *options, path string, yes bool) error {
	err := confirm(fmt.Sprintf("%s will be usable again, but may lack its last second of synced writes for good.\n"+
		"That can damage a database. If the stores of its sync log can return, start them instead.", command.Clean(path)), yes)
	if err != nil {
		return err
	}
	var r api.Released
	if err := api.FsckReleaseMethod.Call(ctx, o.client().Call, api.ReleaseRequest{Path: parse.EscapePath(path)}, &r); err != nil {
		return err
	}
	switch {
	case o.json:
		return command.PrintJSON(os.Stdout, r)
	case r.Lost:
		command.Printf(os.Stdout, "%s can be used again. It may lack its last second; honeyant losses lists that.\n", command.Clean(r.Path))
	default:
		command.Printf(os.Stdout, "%s can be used again. Its sync log came back, so nothing is lost.\n", command.Clean(r.Path))
	}
	return nil
}

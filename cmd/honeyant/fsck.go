//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/ui/human"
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
			var r admin.FsckReport
			if err := o.console().RunJob(cmd.Context(), "fsck", nil, &r); err != nil {
				return err
			}
			if err := showLost(cmd.Context(), o, &r, giveUp); err != nil {
				return err
			}
			if giveUp {
				return giveUpLost(cmd.Context(), o, &r, yes)
			}
			if _, code := fsckVerdict(&r); code != command.Done {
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

// eachLost calls a command for page after page of lost files.
func eachLost(ctx context.Context, call func(context.Context, string, any, any) error, name string, req admin.LostRequest, each func([]admin.LostFile)) error {
	for {
		var page admin.LostPage
		if err := call(ctx, name, req, &page); err != nil {
			return err
		}
		each(page.Files)
		if req.After = page.Next; len(page.Next) == 0 {
			return nil
		}
	}
}

// showLost prints all lost files and, unless they are to be given up, the rest of the report.
func showLost(ctx context.Context, o *options, r *admin.FsckReport, giveUp bool) error {
	each := func(files []admin.LostFile) { r.LostFiles = append(r.LostFiles, files...) }
	if !o.json {
		each = func(files []admin.LostFile) {
			for _, f := range files {
				command.Printf(os.Stdout, "lost: %s (%s of %s)\n", command.Clean(f.Path), human.Size(int64(f.LostBytes)), human.Size(int64(f.SizeBytes)))
			}
		}
		each(r.LostFiles)
	}
	if len(r.MoreLost) > 0 {
		if err := eachLost(ctx, o.client().Call, "fsck.lost", admin.LostRequest{After: r.MoreLost, Chunks: r.LostChunks}, each); err != nil {
			return err
		}
		r.MoreLost = nil
	}
	switch {
	case giveUp:
	case o.json:
		return command.PrintJSON(os.Stdout, r)
	default:
		showFsck(r)
	}
	return nil
}

func giveUpLost(ctx context.Context, o *options, r *admin.FsckReport, yes bool) error {
	deleted := admin.LostPage{Files: []admin.LostFile{}}
	count := 0
	switch {
	case r.LostChunks > 0 || len(r.LostFiles) > 0:
		err := confirm(unprovenText(r)+"The lost files will be deleted, and the damaged copies of their data with them.\n"+
			"Their versions in snapshots and in the trash stay unreadable.", yes)
		if err != nil {
			return err
		}
		err = eachLost(ctx, o.console().RunJob, "fsck.giveup", admin.LostRequest{Chunks: r.LostChunks}, func(files []admin.LostFile) {
			if count += len(files); o.json {
				deleted.Files = append(deleted.Files, files...)
			}
		})
		if err != nil {
			return err
		}
	case len(r.Waiting) > 0:
		return fmt.Errorf("no file is lost, but %s waits; to give up its last second, name it: honeyant fsck --give-up PATH", command.Clean(r.Waiting[0].Path))
	case r.Bad():
		return errors.New("no file is known to be lost, but there are other faults; run honeyant fsck")
	}
	if o.json {
		return command.PrintJSON(os.Stdout, deleted)
	}
	command.Printf(os.Stdout, "Files given up: %d.\n", count)
	if r.LostChunks > 0 || count > 0 {
		command.Printf(os.Stdout, "They stay on record until you run: honeyant losses ack\n")
	}
	return nil
}

func confirmIncarnation(ctx context.Context, o *options, yes bool) error {
	err := confirm("Unused replicas that crashes, a promotion or a restore have left will be quarantined\n"+
		"and deleted a day later. Files that only a lost node knew cannot be recovered then.\n"+
		"A far zone that has the recovery points of another copy of the colony loses them.", yes)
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
	command.Printf(os.Stdout, "Confirmed for what was made before incarnation %d, and for what writers have abandoned so far.\n", incarnation)
	return nil
}

func showFsck(r *admin.FsckReport) {
	command.Printf(os.Stdout, "%d inodes, %d chunks, %d replicas (%s)\n", r.Inodes, r.Chunks, r.Replicas, human.Size(int64(r.ReplicaBytes)))
	if len(r.Agreeing) > 1 {
		command.Printf(os.Stdout, "the metadata is the same on %s\n", strings.Join(r.Agreeing, ", "))
	}
	for _, f := range r.Faults {
		command.Printf(os.Stdout, "fault: %s\n", f)
	}
	command.Printf(os.Stdout, "missing replicas %d, unknown replicas %d (%d in quarantine)\n", r.Missing, r.Unknown, r.Quarantined)
	if len(r.Unproven) > 0 {
		fmt.Print(unprovenText(r))
		command.Printf(os.Stdout, "Then run this again. The paths above begin at the root of the volume.\n"+
			"If the data cannot come back, see: honeyant help failures#lost-files\n")
	} else if r.LostChunks > 0 || len(r.LostFiles) > 0 {
		command.Printf(os.Stdout, "Data is lost. The paths above begin at the root of the volume. Replace these files from a backup,\n"+
			"then delete the rest and end the alarm: honeyant fsck --give-up\n")
	}
	for _, w := range r.Waiting {
		command.Printf(os.Stdout, "waiting: %s (%s)\n", command.Clean(w.Path), command.Clean(w.Reason))
	}
	for _, s := range r.StoresSkipped {
		command.Printf(os.Stdout, "not reached: %s\n", s)
	}
	if r.PastDamaged > 0 {
		command.Printf(os.Stdout, "Recovery points that have lost data: %d. To list them: honeyant backup keep\n", r.PastDamaged)
	}
	if r.Losses > 0 {
		command.Printf(os.Stdout, "Losses on record that nobody has acknowledged: %d. To list them: honeyant losses\n", r.Losses)
	}
	if text, _ := fsckVerdict(r); text != "" {
		command.Printf(os.Stdout, "%s\n", text)
	}
}

// unprovenText says in whole lines why lost data may come back. It is empty if it cannot.
func unprovenText(r *admin.FsckReport) (text string) {
	if len(r.Unproven) > 0 {
		text = "Some data cannot be read now, but may not be lost:\n"
	}
	for _, why := range r.Unproven {
		text += "  " + command.Clean(why) + "\n"
	}
	return text
}

// fsckVerdict returns the last line, empty if the others say enough, and the exit code.
func fsckVerdict(r *admin.FsckReport) (text string, code int) {
	switch {
	case r.Bad():
		return nextAfterFault(r), command.Failed
	case len(r.Waiting) > 0:
		return "Files wait for their newest writes; honeyant status says what to do.", command.Unreachable
	case len(r.StoresSkipped) > 0:
		return "The reachable stores are fine. Start the other machines and run this again to check theirs.", command.Unreachable
	case r.Losses > 0 && r.ShortChunks > 0:
		return fmt.Sprintf("Nothing else is lost. Chunks with fewer copies than their files ask for: %d; honeyant status shows the progress.", r.ShortChunks), command.Done
	case r.Losses > 0:
		return "The files that are there are sound.", command.Done
	case r.ShortChunks > 0 && r.PastDamaged > 0:
		return fmt.Sprintf("No present file is lost. Chunks with fewer copies than their files ask for: %d; honeyant status shows the progress.", r.ShortChunks), command.Done
	case r.ShortChunks > 0:
		return fmt.Sprintf("Nothing is lost. Chunks with fewer copies than their files ask for: %d; honeyant status shows the progress.", r.ShortChunks), command.Done
	case r.PastDamaged > 0:
		return "The present files are sound, but the past of a far copy is not; honeyant status says what to do.", command.Done
	case len(r.DamagedStores) > 0:
		return fmt.Sprintf("Nothing is lost. But damaged copies were found in %s; see honeyant status.", strings.Join(r.DamagedStores, ", ")), command.Done
	}
	return "All is well.", command.Done
}

// nextAfterFault returns the next step. Lost data has its own.
func nextAfterFault(r *admin.FsckReport) string {
	if r.LostChunks > 0 || len(r.LostFiles) > 0 {
		return ""
	}
	var steps []string
	if r.Missing > 0 {
		steps = append(steps, "The colony replaces missing replicas by itself; honeyant status shows the progress.")
	}
	if len(r.StoresSkipped) > 0 {
		steps = append(steps, "Start the machines that are down, or see honeyant status for what else was not reached.")
	}
	if len(steps) > 0 {
		steps = append(steps, "Then run this again.")
	}
	return strings.Join(steps, "\n")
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

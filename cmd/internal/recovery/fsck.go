// This file prints the results of fsck, with all pages of lost files. Whatever could not be checked
// is not reported as healthy.

package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/human"
)

// eachLost calls a command for page after page of lost files.
func eachLost(ctx context.Context, via endpoint.Transport, method endpoint.Method[api.LostRequest, api.LostPage], req api.LostRequest, each func([]api.LostFile)) error {
	for {
		var page api.LostPage
		if err := method.Call(ctx, via, req, &page); err != nil {
			return err
		}
		each(page.Files)
		req.After = page.Next
		if len(page.Next) == 0 {
			return nil
		}
	}
}

// ShowLost prints all lost files and, unless they are to be given up, the rest of the report.
func ShowLost(ctx context.Context, c console.Console, r *api.FsckReport, giveUp bool) error {
	each := func(files []api.LostFile) { r.LostFiles = append(r.LostFiles, files...) }
	if !c.JSON {
		each = func(files []api.LostFile) {
			for _, f := range files {
				command.Printf(os.Stdout, "lost: %s (%s of %s)\n", command.Clean(f.Path), human.Size(int64(f.LostBytes)), human.Size(int64(f.SizeBytes)))
			}
		}
		each(r.LostFiles)
	}
	if len(r.MoreLost) > 0 {
		if err := eachLost(ctx, c.Client().Call, api.FsckLostMethod, api.LostRequest{After: r.MoreLost, Chunks: r.LostChunks}, each); err != nil {
			return err
		}
		r.MoreLost = nil
	}
	switch {
	case giveUp:
	case c.JSON:
		return command.PrintJSON(os.Stdout, r)
	default:
		showFsck(r)
	}
	return nil
}

// GiveUpLost deletes the lost files of a report, once confirm has agreed.
func GiveUpLost(ctx context.Context, c console.Console, r *api.FsckReport, confirm func(plan string) error) error {
	deleted := api.LostPage{Files: []api.LostFile{}}
	count := 0
	switch {
	case r.LostChunks > 0 || len(r.LostFiles) > 0:
		err := confirm(unprovenText(r) + "The lost files will be deleted, and the damaged copies of their data with them.\n" +
			"Their versions in snapshots and in the trash stay unreadable.")
		if err != nil {
			return err
		}
		err = eachLost(ctx, c.RunJob, api.FsckGiveUpMethod, api.LostRequest{Chunks: r.LostChunks}, func(files []api.LostFile) {
			count += len(files)
			if c.JSON {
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
	if c.JSON {
		return command.PrintJSON(os.Stdout, deleted)
	}
	command.Printf(os.Stdout, "Files given up: %d.\n", count)
	if r.LostChunks > 0 || count > 0 {
		command.Printf(os.Stdout, "They stay on record until you run: honeyant losses ack\n")
	}
	return nil
}

func showFsck(r *api.FsckReport) {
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
	if text, _ := FsckVerdict(r); text != "" {
		command.Printf(os.Stdout, "%s\n", text)
	}
}

// unprovenText says in whole lines why lost data may come back. It is empty if it cannot.
func unprovenText(r *api.FsckReport) (text string) {
	if len(r.Unproven) > 0 {
		text = "Some data cannot be read now, but may not be lost:\n"
	}
	for _, why := range r.Unproven {
		text += "  " + command.Clean(why) + "\n"
	}
	return text
}

// FsckVerdict returns the last line, empty if the others say enough, and the exit code.
func FsckVerdict(r *api.FsckReport) (text string, code int) {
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
func nextAfterFault(r *api.FsckReport) string {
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

//go:build linux && !desk

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/cli/console"
	"github.com/honeyant/honeyant/internal/ui/human"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/node/commands"
	"github.com/honeyant/honeyant/trash"
)

func newTrash(o *options) *cobra.Command {
	c := &cobra.Command{Use: "trash", Short: "List, restore and purge deleted files",
		Long: "Deleted files stay in the trash for 7 days. The oldest go earlier when space runs short. " +
			"`honeyant policy set PATH trash=30d` or `trash=off` changes the time for a directory.",
		Example: "  honeyant trash ls\n  honeyant restore /srv/colony/photos"}
	c.AddCommand(trashList(o), trashRestore(o), trashEmpty(o))
	return c
}

// trashJob runs a command as a job, and returns the mount to which the paths in its result are
// relative. ran is false if the daemon or the leader is too old for that.
func (o *options) trashJob(ctx context.Context, method string, req commands.TrashJobRequest, result any) (root string, ran bool, err error) {
	var j commands.TrashJob
	switch err := o.client().Call(ctx, method+admin.StartSuffix, req, &j); {
	case errors.Is(err, honeyant.Unsupported), errors.Is(err, honeyant.Permission): // as it tells ordinary users
		return "", false, nil
	case err != nil:
		return "", true, err
	}
	return j.Root, true, o.console().AwaitJob(ctx, j.Job, result)
}

// onTrash lists or empties a part of the trash.
func (o *options) onTrash(ctx context.Context, method string, req commands.TrashRequest, r *commands.TrashReply) error {
	root, ran, err := o.trashJob(ctx, method, commands.TrashJobRequest{Wanted: trash.Wanted{Path: req.Path}, Limit: req.Limit}, &r.Listing)
	if r.Root = root; !ran {
		return o.client().Call(ctx, method, req, r)
	}
	return err
}

func trashList(o *options) *cobra.Command {
	var req commands.TrashRequest
	c := &cobra.Command{
		Use: "ls [PATH]", Short: "List deleted files, the newest last", Args: cobra.MaximumNArgs(1),
		Example: "  honeyant trash ls\n  honeyant trash ls /srv/colony/photos --limit 500",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.Limit < 1 || req.Limit > 10_000 {
				return command.Usagef("--limit must be 1 to 10000; give a PATH to narrow the list")
			}
			if req.Path, err = optionalPath(args); err != nil {
				return err
			}
			req.Path = trash.Escape(req.Path)
			var r commands.TrashReply
			if err := o.onTrash(cmd.Context(), "trash.ls", req, &r); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, r)
			}
			printTrash(&r)
			return nil
		},
	}
	c.Flags().IntVar(&req.Limit, "limit", 50, "show this many entries")
	return c
}

func printTrash(r *commands.TrashReply) {
	switch when := r.Evicted.Local().Format("2006-01-02 15:04"); {
	case r.Purged > 0:
		defer fmt.Printf("This list is incomplete. Purged early or too large for the trash: at least %s. `honeyant losses` says when and why.\n", console.CountText(r.Purged))
	case !r.Evicted.IsZero() && time.Since(r.Evicted) < meta.DefaultRetention:
		defer fmt.Printf("Some files of the colony were purged early for lack of space, last on %s.\n", when)
	}
	if r.Files == 0 {
		fmt.Println("No deleted files.")
		return
	}
	var rows [][]string
	for _, e := range r.Entries {
		size := human.Size(int64(e.Size))
		if e.Dir {
			size = "directory"
		}
		rows = append(rows, []string{e.Deleted.Local().Format(time.DateTime), e.Expires.Local().Format("2006-01-02 15:04"), size, filepath.Join(r.Root, e.Path)})
	}
	command.PrintWideTable(os.Stdout, []string{"deleted", "expires", "size", "path"}, rows, "expires")
	if uint64(len(rows)) < r.Files {
		fmt.Printf("These are the newest %d of ", len(rows))
	}
	fmt.Printf("%s, %s. To get one back: honeyant restore PATH\n", console.CountText(r.Files), human.Size(int64(r.Bytes)))
}

func trashRestore(o *options) *cobra.Command {
	var to, since string
	c := &cobra.Command{
		Use: "restore PATH", Short: "Restore a deleted file, or what was deleted in a directory", Args: cobra.ExactArgs(1),
		Long: "Undoes the latest run of deletions at and below PATH; a pause of 30 seconds separates two " +
			"runs. With --since, undoes all deletions in that time. Nothing is overwritten or mixed: a file or " +
			"directory whose name is taken comes back as PATH@trash, or stays in the trash if it lies below PATH. " +
			"Lock files and old journals of databases stay too. Ordinary users get their own files.\n\n" +
			"Exits with 1 if a part of the deletion is not back whole, and lists what is missing.",
		Example: "  honeyant trash restore /srv/colony/photos\n  honeyant trash restore /srv/colony --since 2h --to /srv/colony/rescued",
		RunE: func(cmd *cobra.Command, args []string) error {
			w := trash.Wanted{Path: args[0], To: to}
			if since != "" {
				ago, err := config.ParseDuration(since)
				if err != nil || ago <= 0 {
					return command.Usagef("--since %q: want a duration such as 30m, 2h or 3d", since)
				}
				warnOfMonths(since)
				w.Since = time.Now().Add(-ago)
			}
			return restoreDeleted(cmd.Context(), o, w)
		},
	}
	c.Flags().StringVar(&to, "to", "", "destination: a new name or a directory")
	c.Flags().StringVar(&since, "since", "", "restore all that was deleted in this time, such as 2h")
	return c
}

// restoreDeleted restores from the trash and prints the result. The paths may be relative.
func restoreDeleted(ctx context.Context, o *options, w trash.Wanted) (err error) {
	if w.Path, err = filepath.Abs(w.Path); err == nil && w.To != "" {
		w.To, err = filepath.Abs(w.To)
	}
	if err != nil {
		return err
	}
	var r commands.UndeleteReply
	sent := w
	sent.Path, sent.To = trash.Escape(w.Path), trash.Escape(w.To)
	root, ran, err := o.trashJob(ctx, "trash.restore", commands.TrashJobRequest{Wanted: sent, Sliced: o.json}, &r.Restored)
	if r.Root = root; !ran {
		err = o.client().Call(ctx, "trash.restore", sent, &r)
	}
	if err != nil {
		return err
	}
	for r.Next != nil {
		var more trash.Restored
		if err := o.client().Call(ctx, "trash.undelete", r.Next, &more); err != nil {
			return fmt.Errorf("stopped after %s; run the command again for the rest: %w", console.CountText(r.Files), err)
		}
		if r.Report != nil && more.Report != nil {
			all, m := r.Report, more.Report
			all.Restored, all.LeftOut, all.Notes = append(all.Restored, m.Restored...), append(all.LeftOut, m.LeftOut...), append(all.Notes, m.Notes...)
			all.Earlier, all.Missing = all.Earlier+m.Earlier, append(all.Missing, m.Missing...)
		}
		r.Files, r.Bytes, r.Skipped, r.Next = r.Files+more.Files, r.Bytes+more.Bytes, r.Skipped+more.Skipped, more.Next
		r.Purged, r.Missing = more.Purged, r.Missing+more.Missing
	}
	if r.Files == 0 && r.Purged == 0 {
		if !o.json {
			printUndeleted(&r)
		} else if err := command.PrintJSON(os.Stdout, r); err != nil {
			return err
		}
		return honeyant.E("", honeyant.Exist, w.Path, errors.New("nothing was restored. `honeyant trash restore` takes --to for another place, and --since for earlier deletions"))
	}
	if o.json {
		return errors.Join(command.PrintJSON(os.Stdout, r), incomplete(r.Missing, r.Purged))
	}
	command.Printf(os.Stdout, "Restored %s from the trash: %s, %s.\n", filepath.Join(r.Root, r.Path), console.CountText(r.Files), human.Size(int64(r.Bytes)))
	printUndeleted(&r)
	return incomplete(r.Missing, r.Purged)
}

func printUndeleted(r *commands.UndeleteReply) {
	report := r.Report
	if report == nil { // from an older leader
		if r.Skipped > 0 {
			fmt.Printf("Skipped %d: the names are taken, or were hard links to files that are gone. See `honeyant trash ls`.\n", r.Skipped)
		}
		return
	}
	if !slices.Equal(report.Restored, []string{r.Path}) {
		console.PrintPaths(r.Files, len(report.Restored), func(n int) string { return filepath.Join(r.Root, report.Restored[n]) })
	}
	for _, note := range report.Notes {
		command.Printf(os.Stdout, "%s\n", command.Clean(note))
	}
	// The missing come first: they must not hide among locks and journals.
	printLeftOut("Missing", r.Root, r.Missing, report.Missing)
	missing := map[string]bool{}
	for _, l := range report.Missing {
		missing[l.Path] = true
	}
	others := slices.DeleteFunc(slices.Clone(report.LeftOut), func(l trash.LeftOut) bool { return missing[l.Path] })
	printLeftOut("Left in the trash", r.Root, max(r.Skipped-min(r.Skipped, r.Missing), uint64(len(others))), others)
	if report.Earlier > 0 {
		fmt.Printf("Deleted earlier, and also left: %d. `honeyant trash restore --since` takes those too.\n", report.Earlier)
	}
}

func printLeftOut(title, root string, total uint64, list []trash.LeftOut) {
	if total > 0 {
		fmt.Printf("%s: %d\n", title, total)
		console.PrintPaths(total, len(list), func(n int) string { return filepath.Join(root, list[n].Path) + ": " + list[n].Why })
	}
}

func trashEmpty(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "empty [PATH]", Short: "Purge all deleted files, or those at and below a path", Args: cobra.MaximumNArgs(1),
		Long:    "Their space is freed within minutes, unless a snapshot holds them.",
		Example: "  honeyant trash empty\n  honeyant trash empty /srv/colony/secrets.txt --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := optionalPath(args)
			if err != nil {
				return err
			}
			if err := confirm("The deleted files of "+command.Clean(cmp.Or(at, "the whole colony"))+" will be lost.", yes); err != nil {
				return err
			}
			var r commands.TrashReply
			if err := o.onTrash(cmd.Context(), "trash.empty", commands.TrashRequest{Path: trash.Escape(at)}, &r); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, r)
			}
			fmt.Printf("Purged %s, %s.\n", console.CountText(r.Files), human.Size(int64(r.Bytes)))
			return nil
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}

// This file lists and restores deleted files. A restore names whatever it leaves out, such as a
// file whose name has been taken since.

package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta"
)

type startMethod = endpoint.Method[handlers.TrashJobRequest, handlers.TrashJob]

// trashJob runs a command as a job, and returns the mount to which the paths in its result are
// relative. ran is false if the caller may not start jobs.
func trashJob(ctx context.Context, c console.Console, start startMethod, req handlers.TrashJobRequest, result any) (root string, ran bool, err error) {
	var j handlers.TrashJob
	switch err := start.Call(ctx, c.Client().Call, req, &j); {
	case errors.Is(err, honeyant.Permission): // as it tells ordinary users
		return "", false, nil
	case err != nil:
		return "", true, err
	}
	return j.Root, true, c.AwaitJob(ctx, j.Job, result)
}

// OnTrash lists or empties a part of the trash.
func OnTrash(ctx context.Context, c console.Console, method endpoint.Method[handlers.TrashRequest, handlers.TrashReply], req handlers.TrashRequest, r *handlers.TrashReply) error {
	root, ran, err := trashJob(ctx, c, startMethod(method+api.StartSuffix), handlers.TrashJobRequest{Wanted: trash.Wanted{Path: req.Path}, Limit: req.Limit}, &r.Listing)
	r.Root = root
	if !ran {
		return method.Call(ctx, c.Client().Call, req, r)
	}
	return err
}

// ShowTrash lists deleted files.
func ShowTrash(r *handlers.TrashReply) {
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

// RestoreDeleted restores from the trash and prints the result. The paths may be relative.
func RestoreDeleted(ctx context.Context, c console.Console, w trash.Wanted) (err error) {
	if w.Path, err = filepath.Abs(w.Path); err == nil && w.To != "" {
		w.To, err = filepath.Abs(w.To)
	}
	if err != nil {
		return err
	}
	r, err := Undelete(ctx, c, w)
	if err != nil {
		return err
	}
	return ShowUndeleted(c, &r, w.Path)
}

// Undelete restores from the trash. The paths are absolute.
func Undelete(ctx context.Context, c console.Console, w trash.Wanted) (r handlers.UndeleteReply, _ error) {
	sent := w
	sent.Path, sent.To = parse.EscapePath(w.Path), parse.EscapePath(w.To)
	root, ran, err := trashJob(ctx, c, handlers.TrashRestoreStartMethod, handlers.TrashJobRequest{Wanted: sent, Sliced: c.JSON}, &r.Restored)
	r.Root = root
	if !ran {
		err = handlers.TrashRestoreMethod.Call(ctx, c.Client().Call, sent, &r)
	}
	if err != nil {
		return r, err
	}
	for r.Next != nil {
		var more trash.Restored
		if err := handlers.TrashUndeleteMethod.Call(ctx, c.Client().Call, handlers.UndeleteRequest{Wanted: *r.Next}, &more); err != nil {
			return r, fmt.Errorf("stopped after %s; run the command again for the rest: %w", console.CountText(r.Files), err)
		}
		if r.Report != nil && more.Report != nil {
			all, m := r.Report, more.Report
			all.Restored, all.LeftOut, all.Notes = append(all.Restored, m.Restored...), append(all.LeftOut, m.LeftOut...), append(all.Notes, m.Notes...)
			all.Earlier, all.Missing = all.Earlier+m.Earlier, append(all.Missing, m.Missing...)
		}
		r.Files, r.Bytes, r.Skipped, r.Next = r.Files+more.Files, r.Bytes+more.Bytes, r.Skipped+more.Skipped, more.Next
		r.Purged, r.Missing = more.Purged, r.Missing+more.Missing
	}
	return r, nil
}

// ShowUndeleted prints the result of Undelete. It fails unless all has come back.
func ShowUndeleted(c console.Console, r *handlers.UndeleteReply, wanted string) error {
	if r.Files == 0 && r.Purged == 0 {
		if !c.JSON {
			printUndeleted(r)
		} else if err := command.PrintJSON(os.Stdout, r); err != nil {
			return err
		}
		return honeyant.E("", honeyant.Exist, wanted, errors.New("nothing was restored. `honeyant trash restore` takes --to for another place, and --since for earlier deletions"))
	}
	if c.JSON {
		return errors.Join(command.PrintJSON(os.Stdout, r), Incomplete(r.Missing, r.Purged))
	}
	command.Printf(os.Stdout, "Restored %s from the trash: %s, %s.\n", filepath.Join(r.Root, r.Path), console.CountText(r.Files), human.Size(int64(r.Bytes)))
	printUndeleted(r)
	return Incomplete(r.Missing, r.Purged)
}

func printUndeleted(r *handlers.UndeleteReply) {
	report := r.Report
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

// Incomplete returns the error of a restore that lacks something, or nil.
func Incomplete(missing, purged uint64) error {
	var parts []string
	if missing > 0 {
		parts = append(parts, fmt.Sprintf("Missing: %s.", console.CountText(missing)))
	}
	if purged > 0 {
		parts = append(parts, fmt.Sprintf("Purged early or too large for the trash, and not restored: at least %s.", console.CountText(purged)))
	}
	if parts == nil {
		return nil
	}
	return fmt.Errorf("the restore is incomplete. %s Snapshots may have other versions: honeyant snapshot ls", strings.Join(parts, " "))
}

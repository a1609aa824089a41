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
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/loss"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/shell"
)

func newRestore(o *options) *cobra.Command {
	var to string
	var yes, force bool
	c := &cobra.Command{
		Use: "restore PATH[@WHEN]", Short: "Restore a file or directory from the trash or a snapshot", Args: cobra.ExactArgs(1),
		Long: "Without WHEN, undoes the latest deletion at or below PATH, as `honeyant trash restore` does.\n\n" +
			"With WHEN, restores PATH from the newest snapshot before WHEN that contains PATH. " +
			"If there is no such snapshot and PATH was deleted since, PATH comes from the trash. WHEN can be:\n" +
			"  NAME              a snapshot\n" +
			"  latest            the newest snapshot\n" +
			"  yesterday         the end of yesterday\n" +
			"  2026-12-17        the end of that day\n" +
			"  2026-12-17T15:00  that time\n" +
			"  2h, 3d            that long ago\n\n" +
			"If PATH exists, the old version is written to PATH@SNAPSHOT or to --to. With --yes, the old version replaces PATH atomically, and the replaced version is kept in a snapshot. A service of the colony that runs in PATH is stopped during the restore. " +
			"For an application, use `honeyant app rollback --data --at WHEN`, which keeps its code, files and database together. " +
			"To replace a whole application, a server with the databases of applications, or a file that a program has open for writing, the command asks, or needs --force.\n\n" +
			"Exits with 1 if the restore is incomplete, and lists what is missing.",
		Example: "  honeyant restore /srv/colony/photos\n  honeyant restore /srv/colony/photos@yesterday\n  honeyant restore report.odt@2h --yes\n  honeyant restore photos/2026@daily-2026-12-18 --to /srv/colony/rescued",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !strings.Contains(args[0], "@") && !yes {
				err := restoreFromTrash(cmd.Context(), o, trash.Wanted{Path: args[0], To: to}, force)
				if neverInTrash(err) {
					return command.Usagef("%s. For a snapshot a time is required: honeyant restore %s@yesterday", honeyant.Plain(err), args[0])
				}
				return err
			}
			w, err := parseWanted(args[0], time.Now())
			if err != nil {
				return err
			}
			w.Replace = yes
			if to != "" {
				if w.To, err = filepath.Abs(to); err != nil {
					return err
				}
			}
			if yes {
				if err := checkReplacing(cmd.Context(), o.client().Call, w, force); err != nil {
					return err
				}
			}
			return restoreSnapshot(cmd.Context(), o, w)
		},
	}
	c.Flags().StringVar(&to, "to", "", "destination: a new name or a directory")
	c.Flags().BoolVar(&yes, "yes", false, "replace the current version after taking a snapshot of it")
	c.Flags().BoolVar(&force, "force", false, "also restore deleted files into a database; with --yes, also replace an application, its database server, or files that are open for writing")
	return c
}

// checkReplacing asks about what --yes does not name: the loss to applications and to programs.
func checkReplacing(ctx context.Context, call daemonCall, w snapshot.Wanted, force bool) error {
	target := cmp.Or(w.To, w.Path)
	if err := checkAtRest(ctx, call, target); err != nil {
		return err
	}
	target = filepath.Join(controller.Actual("/", filepath.Dir(target)), filepath.Base(target))
	mounts, _ := mountPoints(ctx, call) // the restore says what is wrong
	at, found := placeOnMount(mounts, target)
	if !found {
		return nil
	}
	if _, err := os.Lstat(target); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	ofWriters, err := lossToWriters(ctx, call, target)
	lines := slices.Concat(lossToApps(ctx, call, at, w.Name), ofWriters)
	if err != nil || len(lines) == 0 {
		return err
	}
	return acceptLoss(loss.Loss{What: strings.Join(lines, "\n"), Advice: "To confirm, keep --yes and add --force", Named: force})
}

func restoreSnapshot(ctx context.Context, o *options, w snapshot.Wanted) error {
	if inUse := checkUnusedByCopies(ctx, o.client().Call, w); inUse != nil {
		return restoreStopped(ctx, o, w, deploy.ServiceRestore{Name: w.Name, Before: w.Before}, inUse)
	}
	sent := w
	sent.Path, sent.To = parse.EscapePath(w.Path), parse.EscapePath(w.To)
	var r snapshot.RestoreReply
	err := snapshot.RestoreMethod.Call(ctx, o.client().Call, sent, &r)
	if errors.Is(err, honeyant.NotExist) {
		return fallBackToTrash(ctx, o, w, err)
	}
	if err == nil {
		err = o.followRestore(ctx, &r)
	}
	if w.Replace && errors.Is(err, honeyant.ReadOnly) {
		return restoreStopped(ctx, o, w, deploy.ServiceRestore{Name: w.Name, Before: w.Before}, err)
	}
	if err != nil {
		return err
	}
	if err := o.showRestored(ctx, &r, w); err != nil {
		return err
	}
	for _, dir := range deploy.StillStopped(ctx, o.client().Call, filepath.Join("/", r.Path)) {
		printWarning("A service is still stopped since an incomplete restore. To start it: honeyant service restart " + shell.Word(r.Root+dir))
	}
	return nil
}

func (o *options) followRestore(ctx context.Context, r *snapshot.RestoreReply) error {
	return o.console().Follow(ctx, func() (string, bool, error) {
		if err := snapshot.RestoredMethod.Call(ctx, o.client().Call, snapshot.RestoredRequest{ID: r.ID}, &r.Restored); err != nil {
			return "", false, err
		}
		if r.Error != "" {
			return "", true, honeyant.E("", r.Kind, "", errors.New(r.Error))
		}
		return fmt.Sprintf("%s, %s", console.CountText(r.Files), human.Size(int64(r.Bytes))), r.Done, nil
	})
}

func (o *options) showRestored(ctx context.Context, r *snapshot.RestoreReply, w snapshot.Wanted) error {
	o.mendRestored(ctx, r.Root, r.Path, r.Before)
	if o.json {
		return errors.Join(command.PrintJSON(os.Stdout, r), recovery.Incomplete(r.Missing, 0))
	}
	printRestored(r, w.Path)
	return recovery.Incomplete(r.Missing, 0)
}

// neverInTrash reports whether a restore has failed because the trash knows nothing of its path.
func neverInTrash(err error) bool {
	return errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Unsupported)
}

// fallBackToTrash restores a deleted path that no snapshot has. It returns failed, the error from
// the snapshots, if the trash does not have the path either.
func fallBackToTrash(ctx context.Context, o *options, w snapshot.Wanted, failed error) error {
	deleted := trash.Wanted{Path: w.Path, To: w.To}
	switch {
	case w.Before.IsZero(): // the @ may be part of a file's name
		deleted.Path += "@" + w.Name
	case w.Before.Before(time.Now()):
		deleted.Since = w.Before
	}
	if _, err := os.Lstat(deleted.Path); err == nil {
		return failed
	}
	err := recovery.RestoreDeleted(ctx, o.console(), deleted)
	switch {
	case neverInTrash(err):
		return failed
	case w.Replace && errors.Is(err, honeyant.ReadOnly):
		w.Path = deleted.Path
		return restoreStopped(ctx, o, w, deploy.ServiceRestore{Deleted: true, Since: deleted.Since}, err)
	}
	return err
}

// afterJSON returns a path as answers have it: with U+FFFD for each byte that is not UTF-8.
func afterJSON(path string) string { return string([]rune(path)) }

func printRestored(r *snapshot.RestoreReply, wanted string) {
	at, when := filepath.Join(r.Root, r.Path), r.Began.Local().Format("2006-01-02 15:04")
	what := fmt.Sprintf("%s, %s", console.CountText(r.Files), human.Size(int64(r.Bytes)))
	if at == afterJSON(wanted) {
		command.Printf(os.Stdout, "%s is as it was %s (snapshot %s): %s.\n", at, when, r.Snapshot, what)
	} else {
		command.Printf(os.Stdout, "%s as it was %s (snapshot %s) is in %s: %s.\n", wanted, when, r.Snapshot, at, what)
	}
	for _, note := range r.Notes {
		command.Printf(os.Stdout, "%s\n", command.Clean(note))
	}
	if r.Missing > 0 {
		fmt.Println("Missing:")
		console.PrintPaths(r.Missing, len(r.MissingFiles), func(n int) string {
			return filepath.Join(r.Root, r.MissingFiles[n].Path) + ": " + r.MissingFiles[n].Why
		})
	}
	switch {
	case r.Before != "":
		command.Printf(os.Stdout, "The replaced version is in snapshot %s.\n", r.Before)
	case at == afterJSON(fsutil.NameWithSuffix(wanted, "@"+r.Snapshot)):
		command.Printf(os.Stdout, "The current version is unchanged. To replace it:\n  honeyant restore %s@%s --yes\n", wanted, r.Snapshot)
	}
}

// dayEnds is how long after midnight a snapshot still shows what the day before has left: those of
// a schedule are made then.
const dayEnds = 15 * time.Minute

// parseWanted reads PATH@WHEN.
func parseWanted(text string, now time.Time) (w snapshot.Wanted, err error) {
	at := strings.LastIndexByte(text, '@')
	if at < 0 || at == len(text)-1 {
		return w, command.Usagef("a time is required: honeyant restore %s@yesterday, or @2h, @2026-12-17, or a snapshot name (honeyant snapshot ls)", strings.TrimSuffix(text, "@"))
	}
	if w.Path, err = filepath.Abs(text[:at]); err != nil {
		return w, err
	}
	w.Name = text[at+1:]
	w.Before, err = parseTime(w.Name, now, dayEnds) // zero for the name of a snapshot
	return w, err
}

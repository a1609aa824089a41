//go:build linux && !desk

package main

import (
	"cmp"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
)

func newTrash(o *options) *cobra.Command {
	c := &cobra.Command{Use: "trash", Short: "List, restore and purge deleted files",
		Long: "Deleted files stay in the trash for 7 days. The oldest go earlier when space runs short. " +
			"`honeyant policy set PATH trash=30d` or `trash=off` changes the time for a directory.",
		Example: "  honeyant trash ls\n  honeyant restore /srv/colony/photos"}
	c.AddCommand(trashList(o), trashRestore(o), trashEmpty(o))
	return c
}

func trashList(o *options) *cobra.Command {
	var req handlers.TrashRequest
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
			req.Path = parse.EscapePath(req.Path)
			var r handlers.TrashReply
			if err := recovery.OnTrash(cmd.Context(), o.console(), handlers.TrashLsMethod, req, &r); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, r)
			}
			recovery.ShowTrash(&r)
			return nil
		},
	}
	c.Flags().IntVar(&req.Limit, "limit", 50, "show this many entries")
	return c
}

func trashRestore(o *options) *cobra.Command {
	var to, since string
	var force bool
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
			return restoreFromTrash(cmd.Context(), o, w, force)
		},
	}
	c.Flags().StringVar(&to, "to", "", "destination: a new name or a directory")
	c.Flags().BoolVar(&force, "force", false, "also restore deleted files into a database")
	c.Flags().StringVar(&since, "since", "", "restore all that was deleted in this time, such as 2h")
	return c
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
			var r handlers.TrashReply
			if err := recovery.OnTrash(cmd.Context(), o.console(), handlers.TrashEmptyMethod, handlers.TrashRequest{Path: parse.EscapePath(at)}, &r); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, r)
			}
			fmt.Printf("Purged %s, %s.\n", console.CountText(r.Files), human.Size(int64(r.Bytes)))
			if at != "" {
				tellOfSnapshots(cmd.Context(), o, at)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}

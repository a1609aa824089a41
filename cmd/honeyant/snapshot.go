//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
)

func newSnapshot(o *options) *cobra.Command {
	c := &cobra.Command{Use: "snapshot", Short: "Manage snapshots",
		Long: "A snapshot is a read-only copy of a directory tree. It takes almost no space until files " +
			"change. Find it in .snapshots/NAME at the colony's root, which is hidden from listings, or " +
			"use `honeyant restore`. By default the colony keeps a snapshot of each night for a week.",
		Example: "  honeyant snapshot create /srv/colony/photos\n  honeyant snapshot ls\n  honeyant snapshot ls /srv/colony/photos/cat.jpg\n  honeyant restore /srv/colony/photos@yesterday"}
	c.AddCommand(snapshotCreate(o), snapshotList(o), snapshotRemove(o), snapshotSchedule(o))
	return c
}

func snapshotCreate(o *options) *cobra.Command {
	var name string
	c := &cobra.Command{
		Use: "create PATH", Short: "Create a snapshot of a directory or file", Args: cobra.ExactArgs(1),
		Long: "Captures the whole tree at one moment. Data that was closed or synced " +
			"earlier is included.\n\n" +
			"Exits with 2 if the name is taken.",
		Example: "  honeyant snapshot create /srv/colony/photos\n  honeyant snapshot create /srv/colony --name before-upgrade",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := daemonPath(args[0])
			if err != nil {
				return err
			}
			if !utf8.ValidString(name) {
				return command.Usagef("--name %q is not UTF-8; choose another name", name)
			}
			var s snapshot.CreateReply
			if err := snapshot.CreateMethod.Call(cmd.Context(), o.client().Call, snapshot.Request{Path: path, Name: name}, &s); err != nil {
				return err
			}
			err = o.console().Follow(cmd.Context(), func() (string, bool, error) {
				var all []snapshot.Snapshot
				if err := snapshot.LsMethod.Query(cmd.Context(), o.client().Call, &all); err != nil {
					return "", false, err
				}
				n := slices.IndexFunc(all, func(one snapshot.Snapshot) bool { return one.Name == s.Name })
				if n < 0 {
					return "", false, fmt.Errorf("%s: the snapshot was removed, or could not be made when the leader changed; try again", s.Name)
				}
				s.Snapshot = all[n]
				if s.State == snapshot.Failed {
					return "", false, errors.New(s.Error)
				}
				return fmt.Sprintf("%s, %s", console.CountText(s.Files), human.Size(int64(s.Bytes))), s.State == snapshot.Ready, nil
			})
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, s)
			}
			fmt.Printf("Snapshot %s holds %s, %s.\nIt is in %s\n", s.Name, console.CountText(s.Files), human.Size(int64(s.Bytes)), command.Clean(filepath.Join(s.Root, honeyant.SnapshotDir, s.Name, s.Path)))
			printMixed(s.Mixed)
			return nil
		},
	}
	c.Flags().StringVar(&name, "name", "", "snapshot name (default: from the path and time)")
	return c
}

func printMixed(files []string) {
	if len(files) > 0 {
		fmt.Printf("These files kept changing and may be inconsistent: %s\n", command.Clean(strings.Join(files, ", ")))
	}
}

func snapshotList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls [PATH]", Short: "List snapshots, or the versions of a file, oldest first", Args: cobra.MaximumNArgs(1),
		Long: "The size counts all files in a snapshot, although unchanged files take no extra space. With " +
			"PATH, lists the versions of that path, even if it was deleted.",
		Example: "  honeyant snapshot ls\n  honeyant snapshot ls /srv/colony/report.odt",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return listVersions(cmd.Context(), o, args[0])
			}
			return printAnswer(cmd.Context(), o, snapshot.LsMethod, api.None{}, func(all []snapshot.Snapshot) {
				if len(all) == 0 {
					fmt.Println("There are no snapshots yet. To see which are planned: honeyant snapshot schedule")
					return
				}
				rows := [][]string{}
				for _, s := range all {
					began := ""
					if !s.Began.IsZero() {
						began = s.Began.Local().Format("2006-01-02 15:04")
					}
					state := s.State
					if s.Error != "" {
						state += ": " + s.Error
					}
					rows = append(rows, []string{s.Name, s.Path, began, fmt.Sprint(s.Files), human.Size(int64(s.Bytes)), s.Schedule, state})
				}
				command.PrintWideTable(os.Stdout, []string{"snapshot", "of", "made", "files", "size", "schedule", "state"}, rows, "schedule", "files", "size")
			})
		},
	}
}

// listVersions shows what the snapshots have at a path, and what is there now.
func listVersions(ctx context.Context, o *options, at string) error {
	at, err := filepath.Abs(at)
	if err != nil {
		return err
	}
	var all []snapshot.Version
	if err := snapshot.VersionsMethod.Call(ctx, o.client().Call, snapshot.Request{Path: parse.EscapePath(at)}, &all); err != nil {
		return err
	}
	if o.json {
		return command.PrintJSON(os.Stdout, all)
	}
	if len(all) == 0 {
		fmt.Printf("No snapshot has %s.\n", command.Clean(at))
		return nil
	}
	row := func(name string, modified time.Time, dir bool, size int64) []string {
		text := human.Size(size)
		if dir {
			text = "directory"
		}
		return []string{name, modified.Local().Format(time.DateTime), text}
	}
	rows := [][]string{}
	for _, v := range all {
		rows = append(rows, row(v.Snapshot, v.Modified, v.Dir, int64(v.Size)))
	}
	if now, err := os.Lstat(at); err == nil {
		rows = append(rows, row("(now)", now.ModTime(), now.IsDir(), now.Size()))
	} else if errors.Is(err, os.ErrNotExist) {
		rows = append(rows, []string{"(now)", "deleted", ""})
	}
	command.PrintTable(os.Stdout, []string{"snapshot", "modified", "size"}, rows)
	fmt.Printf("To bring one back: honeyant restore %s@%s\n", command.Clean(at), all[len(all)-1].Snapshot)
	return nil
}

func snapshotRemove(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "rm NAME...", Short: "Delete snapshots", Args: cobra.MinimumNArgs(1),
		Long:    "Versions kept only in these snapshots can no longer be restored. Their space is freed within minutes.",
		Example: "  honeyant snapshot rm before-upgrade",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := confirm("Versions kept only in "+command.Clean(strings.Join(args, ", "))+" will be lost.", yes); err != nil {
				return err
			}
			for _, name := range args {
				if err := snapshot.RmMethod.Call(cmd.Context(), o.client().Call, snapshot.Request{Name: name}, nil); err != nil {
					return err
				}
			}
			return nil
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}

func snapshotSchedule(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "schedule [PATH hourly|nightly|daily|weekly|monthly [keep=N] | PATH [daily...] off]", Short: "Schedule snapshots and set how many to keep", Args: cobra.ArbitraryArgs,
		Long: "Lists the schedules when run without arguments. keep= takes a count or a duration (7, 7d, " +
			"4w). A new schedule keeps 24 hourly, 7 nightly, 7 daily, 4 weekly or 12 monthly snapshots. A directory " +
			"can have several schedules. off removes a schedule and keeps its snapshots.\n\n" +
			"The colony's root has the schedule nightly from the start. It is like daily, but only root can enter its snapshots. " +
			"They give way when space is short, and last at most a week after off.",
		Example: "  honeyant snapshot schedule /srv/colony nightly keep=30\n  honeyant snapshot schedule /srv/colony/db hourly keep=2d\n  honeyant snapshot schedule /srv/colony/db off\n  honeyant snapshot schedule",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return printAnswer(cmd.Context(), o, snapshot.SchedulesMethod, api.None{}, printSchedules)
			}
			if lacksSchedulePath(args) {
				return command.Usagef("name the directory first, as in: honeyant snapshot schedule /srv/colony %s", strings.Join(args, " "))
			}
			path, err := daemonPath(args[0])
			if err != nil {
				return err
			}
			req := snapshot.ScheduleRequest{Schedule: snapshot.Schedule{Path: path}}
			if words := args[1:]; len(words) > 0 && words[len(words)-1] == "off" {
				req.Remove = true
				if len(words) > 1 {
					req.Schedule, err = snapshot.ParseSchedule(path, words[:len(words)-1])
				}
			} else {
				req.Schedule, err = snapshot.ParseSchedule(path, words)
				req.KeepOmitted = !slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, "keep=") })
			}
			if err != nil {
				return err
			}
			return changeSchedule(cmd.Context(), o, req)
		},
	}
}

// lacksSchedulePath reports whether the first argument is a word of a schedule, and no directory.
func lacksSchedulePath(args []string) bool {
	_, notPeriod := snapshot.ParseSchedule("", args[:1])
	if notPeriod != nil && args[0] != "off" {
		return false
	}
	_, err := os.Lstat(args[0])
	return errors.Is(err, os.ErrNotExist)
}

func changeSchedule(ctx context.Context, o *options, req snapshot.ScheduleRequest) error {
	var before []snapshot.Schedule
	_ = snapshot.SchedulesMethod.Query(ctx, o.client().Call, &before) // the change says what is wrong
	if err := snapshot.ScheduleMethod.Call(ctx, o.client().Call, req, nil); err != nil || o.json {
		return err
	}
	return printAnswer(ctx, o, snapshot.SchedulesMethod, api.None{}, func(all []snapshot.Schedule) {
		for _, line := range removedSchedules(before, all) {
			fmt.Println(command.Clean(line))
		}
		printSchedules(all)
	})
}

func removedSchedules(before, after []snapshot.Schedule) (lines []string) {
	for _, s := range before {
		if slices.ContainsFunc(after, func(a snapshot.Schedule) bool { return a.Path == s.Path && a.Every == s.Every }) {
			continue
		}
		fate := "Its snapshots stay."
		if s.Every == snapshot.Nightly {
			fate = "Its snapshots last at most a week."
		}
		lines = append(lines, fmt.Sprintf("Removed the schedule %s keep=%s of %s. %s", s.Every, s.Keep, s.Path, fate))
	}
	return lines
}

func printSchedules(all []snapshot.Schedule) {
	if len(all) == 0 {
		fmt.Println("Nothing is scheduled; begin with: honeyant snapshot schedule PATH nightly")
		return
	}
	rows := [][]string{}
	for _, s := range all {
		last := "not yet"
		if !s.Last.IsZero() {
			last = s.Last.Local().Format("2006-01-02 15:04")
		}
		rows = append(rows, []string{s.Path, s.Every, s.Keep, last})
	}
	command.PrintTable(os.Stdout, []string{"of", "every", "keep", "last"}, rows)
}

// tellOfSnapshots names the snapshots that still have a daemonPath, for whoever wants it erased.
func tellOfSnapshots(ctx context.Context, o *options, at string) {
	var all []snapshot.Version
	if err := snapshot.VersionsMethod.Call(ctx, o.client().Call, snapshot.Request{Path: at}, &all); err != nil {
		fmt.Printf("Snapshots may still have it. See: honeyant snapshot ls %s\n", command.Clean(parse.UnescapePath(at)))
		return
	}
	var names []string
	for _, v := range all {
		names = append(names, v.Snapshot)
	}
	if len(names) > 0 {
		fmt.Printf("These snapshots still have it, until they expire or `honeyant snapshot rm` removes them: %s\n", command.Clean(strings.Join(names, ", ")))
	}
}

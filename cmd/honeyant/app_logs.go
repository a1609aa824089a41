//go:build linux && !desk

// This file defines `app logs`, which merges the logs of all machines. Standard output has only the
// log. A machine whose lines are missing is named on standard error.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/internal/config"
)

func appLogs(o *options) *cobra.Command {
	var follow bool
	var lines int
	var since, until string
	c := &cobra.Command{
		Use: "logs NAME|DIR", Short: "Show the log of an application or a service, from all machines", Args: cobra.ExactArgs(1),
		Long:    "Reads the journal of each machine, and sorts the lines by time. DIR is the directory of a service. See: honeyant help logs",
		Example: "  honeyant app logs shop --follow\n  honeyant app logs shop --since 2h --until 1h\n  honeyant app logs /srv/colony/db --lines 20",
		RunE: func(cmd *cobra.Command, args []string) error {
			if lines < 0 || lines > remote.MostLines {
				return command.Usagef("--lines takes 0 to %d", remote.MostLines)
			}
			from, to, err := logSpan(since, until)
			if err != nil {
				return command.Usage(err)
			}
			if follow && until != "" {
				return command.Usagef("--follow has no end; leave it or --until out")
			}
			if since != "" && !cmd.Flags().Changed("lines") {
				lines = remote.MostLines
			}
			ctx, colony := cmd.Context(), remote.NewClient(o.dir)
			target, err := findTarget(ctx, colony.Colony, args[0])
			if err != nil {
				return err
			}
			log, err := colony.TailUntil(ctx, target, lines, from, to)
			if err != nil {
				return err
			}
			show := func(line remote.Line) { printLogLine(line, o.json) }
			for _, line := range log.Lines {
				show(line)
			}
			if since != "" && len(log.Lines) == remote.MostLines {
				command.Printf(os.Stderr, "These are only the last %d lines. For earlier ones, add --until %s\n", remote.MostLines, log.Lines[0].Time.Local().Format(time.RFC3339Nano))
			}
			for _, why := range log.Missing {
				sayLinesMissing(why)
			}
			switch {
			case follow:
				back := func(machine string) { command.Printf(os.Stderr, "%s answers again.\n", machine) }
				colony.Follow(whileRead(ctx, syscall.Stdout), target, log, remote.Follower{Line: show, Lost: sayLinesMissing, Back: back})
			case len(log.Lines) == 0 && len(log.Missing) > 0:
				return command.Silent(command.Unreachable)
			case len(log.Lines) == 0 && lines > 0 && until != "":
				command.Printf(os.Stderr, "No machine has a line of %s from that time.\n", args[0])
			case len(log.Lines) == 0 && lines > 0:
				command.Printf(os.Stderr, "No machine has a line of %s.\n", args[0])
			}
			return nil
		},
	}
	c.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new lines, even if the application moves to another machine")
	c.Flags().IntVarP(&lines, "lines", "n", 100, "begin with the last `N` lines")
	c.Flags().StringVar(&since, "since", "", "begin at this `TIME`, such as 2h or '2027-01-05 14:30'")
	c.Flags().StringVar(&until, "until", "", "end at this `TIME`, written as for --since")
	return c
}

func sayLinesMissing(why error) {
	command.Printf(os.Stderr, "Lines may be missing from %s\n", why.Error())
}

func printLogLine(line remote.Line, asJSON bool) {
	if asJSON {
		_ = json.NewEncoder(os.Stdout).Encode(line) // a closed pipe ends the program
		return
	}
	fmt.Println(line.Time.Local().Format(time.DateTime), command.Clean(line.Machine), command.Clean(line.Text))
}

// findTarget takes a word without a slash for an application first, and then for a directory here.
func findTarget(ctx context.Context, colony registry.Client, typed string) (remote.Target, error) {
	var unknown error
	if spec.IsAppName(typed) {
		_, unknown = spec.LoadApp(ctx, colony, typed)
		if !errors.Is(unknown, honeyant.NotExist) {
			return remote.Target{App: typed}, unknown
		}
	}
	at, err := placeService(ctx, colony.Call, typed)
	var stored registry.Entry
	if err == nil {
		stored, err = colony.Get(ctx, spec.ServiceKey(at.path))
	}
	if stored.Version == 0 && unknown != nil {
		return remote.Target{}, withDirectoryHint(ctx, colony.Call, typed, unknown)
	}
	if name, within := strings.CutPrefix(at.path, spec.AppsDir+"/"); within && err == nil {
		if _, err := spec.LoadApp(ctx, colony, name); err == nil {
			return remote.Target{App: name}, nil
		}
	}
	return remote.Target{Path: at.path}, err
}

// logSpan reads --since and --until. An end that lies ahead is allowed, such as tomorrow's date.
func logSpan(since, until string) (from, to time.Time, err error) {
	from, err = logTime("--since", since)
	if err != nil {
		return from, to, err
	}
	to, err = logTime("--until", until)
	switch {
	case err != nil:
	case from.After(time.Now()):
		err = fmt.Errorf("--since %q lies ahead: it is now %s", since, time.Now().Format(time.DateTime+" MST"))
	case until != "" && !to.After(time.Unix(0, 0)):
		err = fmt.Errorf("--until %q lies before any log", until)
	case until != "" && (!to.After(from) || until == since):
		err = fmt.Errorf("--until %q must be later than --since %q", until, since)
	}
	return from, to, err
}

// logTime takes an age, or a time as the log prints it.
func logTime(flag, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if age, err := config.ParseDuration(text); err == nil && age > 0 {
		warnOfMonths(text)
		return time.Now().Add(-age), nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("%s %q: write an age such as 30m or 2d, or a time such as '2027-01-05 14:30'", flag, text)
}

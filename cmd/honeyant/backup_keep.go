//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/storage/retention"
)

func backupKeep(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "keep [DAYS]", Short: "Show or set how long far copies keep their past", Args: cobra.MaximumNArgs(1),
		Long: "A far copy keeps older recovery points and their file data for DAYS: 7 by default, 365 at most. " +
			"With 0 it keeps only the newest. Fewer days delete the older points at once.\n\n" +
			"Without an argument, lists the points, each by the time that `honeyant backup extract --at` needs to take exactly that one.",
		Example: "  honeyant backup keep\n  honeyant backup keep 30",
		RunE: func(cmd *cobra.Command, args []string) error {
			var s retention.Status
			err := retention.BackupPastMethod.Call(cmd.Context(), o.client().Call, retention.ListRequest{Selectors: len(args) == 0}, &s)
			before := s.Days
			if err == nil && len(args) > 0 {
				err = setRetention(cmd.Context(), o, &s, args[0], yes)
			}
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, s)
			}
			var colony api.Status
			_ = api.StatusMethod.Query(cmd.Context(), o.client().Call, &colony) // the list stands without it
			recovery.ShowPast(s, colony.Far)
			for _, text := range recovery.LockCover(colony.Buckets, s.Days, s.Days > before) {
				command.PrintText(os.Stdout, "", text)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}

// setRetention changes the days, and brings s up to date.
func setRetention(ctx context.Context, o *options, s *retention.Status, text string, yes bool) error {
	days, err := strconv.Atoi(strings.TrimSuffix(text, "d"))
	if err != nil || days < 0 || days > retention.Max {
		return command.Usagef("%q: give a number of days from 0 to %d", text, retention.Max)
	}
	if days < s.Days && len(s.Points)+len(s.Partial) > 0 {
		plan := fmt.Sprintf("This shortens the past from %d days to %d. Older recovery points will be DELETED.", s.Days, days)
		if err := confirm(plan, yes); err != nil {
			return err
		}
	}
	return retention.BackupKeepMethod.Call(ctx, o.client().Call, retention.Request{Days: days}, s)
}

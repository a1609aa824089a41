//go:build linux && !desk

package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
)

func backupVerify(o *options) *cobra.Command {
	var req api.VerifyRequest
	c := &cobra.Command{
		Use: "verify", Short: "Check that the backups and far copies would restore", Args: cobra.NoArgs,
		Long: "Rehearses a restore from the colony's own stores, from each far zone and from each bucket, while the colony runs. " +
			"It reads the newest backup there, finds every chunk that it names, and reads 100 of them. It names the files that would be lost. " +
			"In a far place it also finds all that the older recovery points need, and reads a sample of the oldest. " +
			"It goes on if you interrupt the command; run it again to follow it.\n\n" +
			"The colony does this by itself every 30 days. `honeyant status` shows the last result.\n\n" +
			"Exit codes:\n" +
			"  0  all would restore\n" +
			"  1  a backup cannot be read, or files would be lost\n" +
			"  3  not all could be checked, or the leader changed",
		Example: "  honeyant backup verify\n  honeyant backup verify --all",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var r api.VerifyReport
			if err := api.BackupVerifyMethod.Call(cmd.Context(), o.console().RunJob, req, &r); err != nil {
				return err
			}
			if !o.json {
				recovery.ShowVerified(os.Stdout, &r)
			} else if err := command.PrintJSON(os.Stdout, r); err != nil {
				return err
			}
			if _, code := recovery.VerifyVerdict(&r); code != command.Done {
				return command.Silent(code)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&req.All, "all", false, "read every chunk; from a bucket, that downloads all of it")
	return c
}

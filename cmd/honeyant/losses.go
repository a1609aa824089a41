//go:build linux && !desk

package main

import (
	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/recovery"
)

func newLosses(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "losses", Short: "List what the colony has given up", Args: cobra.NoArgs,
		Long: "Lists the losses that nobody has acknowledged, the oldest first (in each page of 8,192). Paths begin at the root of the volume.\n\n" +
			"  write     a machine accepted changes and could not store them\n" +
			"  conflict  two machines changed a file; the entry says where the other version is\n" +
			"  sync-log  the last second of a file that was synced often may be missing\n" +
			"  trash     deleted files of this directory left the trash early\n" +
			"  file      honeyant fsck --give-up gave the file up\n" +
			"  store     a machine was removed with the last copy\n" +
			"  rollback  a promotion or a restore went back to older metadata\n" +
			"  restore   a restore could not bring this back\n\n" +
			"Exit codes:\n" +
			"  0  the colony's record was read\n" +
			"  3  it was not; only what this machine holds is listed",
		Example: "  honeyant losses\n  honeyant losses ack",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return recovery.ListLosses(cmd.Context(), o.console(), false)
		},
	}
	c.AddCommand(&cobra.Command{
		Use: "ack", Short: "List the losses once more, and take them off the record", Args: cobra.NoArgs,
		Long: "Acknowledges only the losses that this command prints. Status, fsck and the alerts then stop showing these losses. " +
			"The colony keeps no copy of the list.",
		Example: "  honeyant losses ack\n  honeyant losses ack --json > losses.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return recovery.ListLosses(cmd.Context(), o.console(), true)
		},
	})
	return c
}

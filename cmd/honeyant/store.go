//go:build linux && !desk

package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/cli/status"
)

func newStore(o *options) *cobra.Command {
	c := &cobra.Command{Use: "store", Short: "Manage stores, the directories and buckets that hold file data"}
	c.AddCommand(&cobra.Command{
		Use: "ls", Short: "List stores", Args: cobra.NoArgs,
		Example: "  honeyant store ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var stores []admin.StoreStatus
			if err := o.client().Call(cmd.Context(), "store.ls", nil, &stores); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, stores)
			}
			status.Stores(os.Stdout, stores, o.console().Names(cmd.Context()))
			return nil
		},
	})
	c.AddCommand(storeAdd(o), storeKey(o), storeRemove(o))
	return c
}

//go:build linux && !desk

package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/status"
)

func newStore(o *options) *cobra.Command {
	c := &cobra.Command{Use: "store", Short: "Manage stores, the directories and buckets that hold file data"}
	c.AddCommand(&cobra.Command{
		Use: "ls", Short: "List stores", Args: cobra.NoArgs,
		Example: "  honeyant store ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printAnswer(cmd.Context(), o, api.StoreLsMethod, api.None{}, func(stores []api.StoreStatus) {
				status.Stores(os.Stdout, stores, o.console().Names(cmd.Context()))
			})
		},
	})
	c.AddCommand(storeAdd(o), storeKey(o), storeRemove(o))
	return c
}

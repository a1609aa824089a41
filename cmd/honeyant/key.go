//go:build linux && !desk

package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/diskkey"
)

func newKey(o *options) *cobra.Command {
	c := &cobra.Command{Use: "key", Short: "Manage the key that encrypts a machine's disk"}
	c.AddCommand(keyCreate(o), keyCheck(o))
	return c
}

func keyCheck(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "check FILE", Short: "Check that a copy of the key unlocks this machine", Args: cobra.ExactArgs(1),
		Long:    "Checks a copy of the key before you need it. With - as FILE, paste the key and press Ctrl-D. The daemon may be running.",
		Example: "  honeyant key check /run/honeyant.key\n  honeyant key check -",
		RunE: func(_ *cobra.Command, args []string) error {
			path := args[0]
			if path == "-" {
				path = "/dev/stdin"
			}
			key, err := command.Input(func() (*diskkey.Key, error) { return diskkey.Load(path) })
			if err != nil {
				return err
			}
			id, err := cluster.LoadEncryptedIdentity(config.Layout(o.dir).Identity(), key)
			if errors.Is(err, honeyant.NotExist) {
				return fmt.Errorf("key %s is well-formed, but this machine is in no colony; check it on an encrypted machine", key.ID())
			}
			if err != nil {
				return err
			}
			if !id.Encrypted() {
				return errors.New("this machine is not encrypted; see `honeyant help encryption`")
			}
			if o.json {
				return command.PrintJSON(os.Stdout, map[string]string{"id": key.ID().String()})
			}
			fmt.Printf("Key %s unlocks this machine.\n", key.ID())
			return nil
		},
	}
}

// warnKey warns if whoever gets the disk gets the key too.
func warnKey(dir string) {
	if c, err := config.Load(dir); err == nil && daemon.KeyBesideData(c) {
		fmt.Fprintf(os.Stderr, "WARNING: %s is on the disk that it encrypts, so a copy of that disk includes it. See `honeyant help encryption`.\n", c.KeyFile)
	}
}

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/ui/typed/sheet"
	"github.com/honeyant/honeyant/internal/util/diskkey"
	"github.com/honeyant/honeyant/node"
)

func newKey(o *options) *cobra.Command {
	c := &cobra.Command{Use: "key", Short: "Manage the key that encrypts a machine's disk"}
	c.AddCommand(keyCreate(o), keyCheck(o))
	return c
}

func keyCreate(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "create FILE", Short: "Write a new key to a file", Args: cobra.ExactArgs(1),
		Long: "Writes a new key, one line of text, for --key-file of up, init and join. Use one key for the whole " +
			"colony, and keep a copy elsewhere: without the key, nobody can recover the files.",
		Example: "  honeyant key create /run/honeyant.key\n  honeyant init --key-file /run/honeyant.key",
		RunE: func(_ *cobra.Command, args []string) error {
			key, text := diskkey.Generate()
			if err := writeKey(args[0], text); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, map[string]string{"id": key.ID().String()})
			}
			fmt.Printf("Wrote key %s to %s.\nCopy its one line to a password manager or to paper now. Without it, the files are lost.\n", key.ID(), args[0])
			return nil
		},
	}
}

func writeKey(path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		return command.Usagef("%s exists and may hold a key that is in use; choose another name", path)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, text)
	return errors.Join(err, f.Sync(), f.Close(), config.SyncDir(filepath.Dir(path)))
}

// readKey returns the text of a valid key.
func readKey(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, 4096))
	if err == nil {
		text, err = sheet.Text(text)
	}
	if err == nil {
		_, err = diskkey.Parse(string(text))
	}
	return string(text), err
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
	if c, err := config.Load(dir); err == nil && node.KeyBesideData(c) {
		fmt.Fprintf(os.Stderr, "WARNING: %s is on the disk that it encrypts, so a copy of that disk includes it. See `honeyant help encryption`.\n", c.KeyFile)
	}
}

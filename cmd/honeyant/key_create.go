package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

func keyCreate(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "create FILE", Short: "Write a new key to a file", Args: cobra.ExactArgs(1),
		Long: "Writes a new key, one line of text, for `honeyant up --key-file`, and the same flag of init and join. Use one key for the whole " +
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
	if err := diskspace.RefuseEphemeral(path); err != nil {
		return command.Usage(err)
	}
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
		text, err = saved.Decode(text)
	}
	if err == nil {
		_, err = diskkey.Parse(string(text))
	}
	return string(text), err
}

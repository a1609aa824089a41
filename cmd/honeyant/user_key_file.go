// On one's own machine `user key --ssh FILE` runs on a member, which does not have the file. So the
// key takes the file's place in the arguments. Only a public key is ever passed on.

package main

import (
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// publicKey reads the value of --ssh: a key, or the name of its file.
func publicKey(value string) (accounts.Key, error) {
	text := []byte(value)
	if !strings.Contains(value, " AAAA") {
		f, err := os.Open(value)
		if err != nil {
			return accounts.Key{}, command.Usagef("--ssh: %w", err)
		}
		defer f.Close()
		const maxKey = 64 << 10
		if text, err = io.ReadAll(io.LimitReader(f, maxKey)); err != nil {
			return accounts.Key{}, command.Usagef("--ssh: %w", err)
		}
	}
	key, err := accounts.SSHKey(text)
	if err != nil {
		return key, command.Usagef("--ssh: %w", err)
	}
	return key, nil
}

// withKeyFile returns the typed arguments as another machine can use them.
func withKeyFile(cmd *cobra.Command, typed []string) ([]string, error) {
	if pathOf(cmd) != "user key" || !cmd.Flags().Changed("ssh") {
		return typed, nil
	}
	file := cmd.Flag("ssh").Value.String()
	key, err := publicKey(file)
	typed = slices.Clone(typed)
	for i, word := range typed {
		if word == "--ssh="+file {
			typed[i] = "--ssh=" + key.Public
		} else if word == file && i > 0 && typed[i-1] == "--ssh" {
			typed[i] = key.Public
		}
	}
	return typed, err
}

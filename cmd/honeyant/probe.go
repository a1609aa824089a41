//go:build linux && !desk

package main

import (
	"encoding/json"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/provision/fleet"
)

// newProbe returns the command with which `honeyant up` finds machines behind NAT.
func newProbe() *cobra.Command {
	return &cobra.Command{
		Use: "probe [HOST:PORT WORD]", Short: "find out which machines reach each other; honeyant up runs this", Args: cobra.MaximumNArgs(2), Hidden: true,
		Long: "With arguments, says WORD to all who connect to the port, until its input ends. Without, " +
			"reads a list of machines as JSON, and prints which of them it reaches.",
		Example: "  honeyant probe :7268 hello",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch len(args) {
			case 1:
				return command.Usagef("say a word after the port")
			case 2:
				return fleet.Answer(cmd.Context(), args[0], args[1], os.Stdin, os.Stdout)
			}
			var targets []fleet.Target
			raw, err := command.Input(func() ([]byte, error) { return io.ReadAll(io.LimitReader(os.Stdin, 1<<20)) })
			if err != nil {
				return err
			}
			if err := json.Unmarshal(raw, &targets); err != nil {
				return command.Usagef("the input is not a list of machines: %v", err)
			}
			return json.NewEncoder(os.Stdout).Encode(fleet.Knock(cmd.Context(), targets))
		},
	}
}

//go:build linux && !desk

package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/daemon"
)

func nodeMeet(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "meet HOST[:PORT]", Short: "Tell this machine the new address of another one", Args: cobra.ExactArgs(1),
		Long: "Machines find each other automatically as long as one keeps its address. If all addresses " +
			"changed at once, run this on each machine with the address of one member.",
		Example: "  honeyant node meet 10.0.0.7",
		RunE: func(cmd *cobra.Command, args []string) error {
			return printAnswer(cmd.Context(), o, daemon.NodeMeetMethod, daemon.MeetRequest{Address: args[0]}, func(met daemon.MeetReply) {
				fmt.Printf("Reached %s (%s). It now knows this machine's address.\n", met.Node, met.Name)
			})
		},
	}
}

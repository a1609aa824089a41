package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command/commandtest"
)

func TestGeneratedPageIsCurrent(t *testing.T) {
	root := newRoot()
	root.PersistentFlags().Lookup("control").DefValue = "" // it depends on the user
	showRootsUsersFile(root)
	commandtest.Reference(t, root, "../../doc/reference/gateway-commands.md")
}

// showRootsUsersFile makes the help of --users the same for whoever runs the test.
func showRootsUsersFile(c *cobra.Command) {
	if f := c.Flags().Lookup("users"); f != nil {
		f.Usage = strings.Replace(f.Usage, usersFile(""), "/etc/honeyant/gateway-users", 1)
	}
	for _, sub := range c.Commands() {
		showRootsUsersFile(sub)
	}
}

package main

import (
	"testing"

	"github.com/honeyant/honeyant/cmd/command/commandtest"
)

func TestGeneratedPageIsCurrent(t *testing.T) {
	root := newRoot()
	root.PersistentFlags().Lookup("control").DefValue = "" // it depends on the user
	commandtest.Reference(t, root, "../../doc/gateway-commands.md")
}

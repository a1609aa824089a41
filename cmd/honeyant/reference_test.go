package main

import (
	"testing"

	"github.com/honeyant/honeyant/cmd/command/commandtest"
)

func TestGeneratedPageIsCurrent(t *testing.T) {
	t.Setenv("HONEYANT_DIR", "")
	commandtest.Reference(t, newRoot(), "../../doc/reference/commands.md")
}

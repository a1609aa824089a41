//go:build linux && !desk

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/command/commandtest"
)

func TestGeneratedPageIsCurrent(t *testing.T) {
	t.Setenv("HONEYANT_DIR", "")
	commandtest.Reference(t, newRoot(), "../../doc/reference/commands.md")
}

// The program for macOS takes the help of the other commands from this file.
func TestGeneratedPageOfTheDeskIsCurrent(t *testing.T) {
	t.Setenv("HONEYANT_DIR", "")
	text, err := json.MarshalIndent(command.TreeOf(newRoot()), "", " ")
	if err == nil && os.Getenv("HONEYANT_DOCS") == "write" {
		err = os.WriteFile("commands.json", text, 0o644)
	}
	if have, _ := os.ReadFile("commands.json"); err != nil || !bytes.Equal(have, text) {
		t.Errorf("commands.json is out of date; run make docs (%v)", err)
	}
}

//go:build linux && !desk

package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/filesystem/transfer"
)

func TestNothingIsWrittenInsideTheContainer(t *testing.T) {
	t.Setenv("HONEYANT_IMAGE", "yes")
	for _, line := range []string{"cp main.go", "key create", "bench report --sample -o", "bench report --sample -o - --charts", "init --memory bad --dir", "join 127.0.0.1:1 --token x --memory bad --dir"} {
		root := newRoot()
		root.SetArgs(append(strings.Fields(line), "/no-volume/file"))
		root.SilenceErrors, root.SilenceUsage = true, true
		err := root.ExecuteContext(t.Context())
		if err == nil || !strings.Contains(err.Error(), "would vanish") || program().ExitCode(err) != command.Refused {
			t.Errorf("%s: %v", line, err)
		}
	}
	if err := transfer.CanUnpack("/no-volume", ""); err == nil || !strings.Contains(err.Error(), "would vanish") {
		t.Errorf("backup extract: %v", err)
	}
}

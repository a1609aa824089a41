package command_test

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestVersionFlagRunsNothing(t *testing.T) {
	for _, typed := range []string{"--version", "-v", "-v down"} {
		var out strings.Builder
		p := command.Program{Name: "ant", Root: func() *cobra.Command {
			root := &cobra.Command{Use: "ant"}
			root.AddCommand(&cobra.Command{Use: "down", Run: func(*cobra.Command, []string) { t.Errorf("%s runs a command", typed) }})
			root.SetOut(&out)
			return root
		}}
		code := p.Run(t.Context(), strings.Fields(typed))
		if code != command.Done || !strings.HasPrefix(out.String(), "ant ") || !strings.Contains(out.String(), " (go") {
			t.Errorf("%s exits with %d and prints %q", typed, code, out.String())
		}
	}
}

package command

import (
	"context"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// newProgram has commands as the programs of Honeyant have them; run is told which one ran.
func newProgram(run func(name string)) Program {
	leaf := func(name string) *cobra.Command {
		return &cobra.Command{Use: name, Short: name, RunE: func(*cobra.Command, []string) error { run(name); return nil }}
	}
	return Program{Name: "ant", Code: func(error) int { return Failed }, Root: func() *cobra.Command {
		root := &cobra.Command{Use: "ant"}
		root.PersistentFlags().String("dir", "", "a directory")
		node := &cobra.Command{Use: "node"}
		node.AddCommand(leaf("ls"), leaf("remove"))
		alone := leaf("gateway")
		alone.DisableFlagParsing = true
		alone.RunE = func(_ *cobra.Command, args []string) error { run("gateway " + strings.Join(args, " ")); return nil }
		root.AddCommand(node, leaf("umount"), leaf("status"), alone)
		return root
	}}
}

func TestWordsOfOtherProgramsWork(t *testing.T) {
	for line, want := range map[string]string{
		"node ls": "ls", "node list": "ls", "node rm": "remove", "node delete": "remove", "unmount": "umount",
		"--dir x gateway ps --json": "gateway ps --json",
	} {
		got := ""
		if code := newProgram(func(name string) { got = name }).Run(t.Context(), strings.Fields(line)); code != Done || got != want {
			t.Errorf("ant %s: exit code %d, ran %q, want %q", line, code, got, want)
		}
	}
}

func TestTypingErrorsAreNamed(t *testing.T) {
	for line, want := range map[string]string{
		"statsu": "did you mean status?", "node lst": "did you mean ls", "status --dri x": "did you mean --dir?", "status --colour": "see: ant status --help",
	} {
		root := newProgram(func(string) { t.Errorf("ant %s ran", line) })
		err := root.execute(t.Context(), strings.Fields(line))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ant %s: %v, want %q", line, err, want)
		}
		if err != nil && root.ExitCode(err) != Refused {
			t.Errorf("ant %s: exit code %d", line, root.ExitCode(err))
		}
	}
}

func TestComputeEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	forever := make(chan struct{})
	defer close(forever)
	if err := Compute(ctx, func() error { <-forever; return nil }); err == nil {
		t.Error("a calculation that was interrupted has no error")
	}
	if err := Compute(t.Context(), func() error { return nil }); err != nil {
		t.Error(err)
	}
}

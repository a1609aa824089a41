//go:build linux && !desk

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/provision/container"
)

func TestOnlyTheImageStopsADaemonWithoutAService(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", t.TempDir())
	for _, c := range []struct {
		image string
		code  int
	}{{"", command.Refused}, {"yes", command.Done}} {
		t.Setenv("HONEYANT_IMAGE", c.image)
		said, code := output(t, "daemon", "stop", "--dir", dir)
		if code != c.code || container.Stopped(dir) != (code == command.Done) {
			t.Errorf("HONEYANT_IMAGE=%s: exit code %d, stopped: %v", c.image, code, container.Stopped(dir))
		}
		if code == command.Done && !strings.Contains(said, "even after a reboot") {
			t.Errorf("it does not say how long the daemon stays stopped: %q", said)
		}
	}
}

func TestEachPromptTakesALineWithoutATerminal(t *testing.T) {
	file := filepath.Join(t.TempDir(), "answers")
	if err := os.WriteFile(file, []byte("id\r\nsecret"), 0o600); err != nil {
		t.Fatal(err)
	}
	answers, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer answers.Close()
	defer func(old *os.File) { os.Stdin = old }(os.Stdin)
	os.Stdin = answers
	for _, want := range []string{"id", "secret", ""} {
		got, err := promptHidden("Key", "give it")
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%q, %v; want %q", got, err, want)
		}
	}
}

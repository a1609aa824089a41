//go:build linux && !desk

package main

import (
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestALoadOfANamedFileAdvisesARedirection(t *testing.T) {
	if said := complaints(t, command.Refused, "app", "exec", "once", "--load", "my dump.sql"); !strings.Contains(said, "app exec once --load < 'my dump.sql'") {
		t.Error(said)
	}
}

// Only the machines can tell what their removal costs.
func TestDownAsksForNoConsentBeforeItKnowsTheLoss(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/ssh", []byte("#!/bin/sh\n: >\"$0.asked\"\nexit 255\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	t.Setenv("HOME", dir)
	root := newRoot()
	root.SetArgs([]string{"down", "--force", "root@one.invalid"})
	err := root.ExecuteContext(t.Context())
	_, unasked := os.Stat(dir + "/ssh.asked")
	if err == nil || strings.Contains(err.Error(), "--yes") || unasked != nil {
		t.Errorf("down says %v; the machine was not asked: %v", err, unasked)
	}
}

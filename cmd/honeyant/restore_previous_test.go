//go:build linux && !desk

package main

import (
	"os"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/filesystem/snapshot"
)

// A daemon of 0.8.0 has no method that lists the files which are open for writing.
func TestARestoreReplacesBesideADaemonOfThePreviousRelease(t *testing.T) {
	mount := t.TempDir()
	if err := os.Mkdir(mount+"/site", 0o700); err != nil {
		t.Fatal(err)
	}
	called, text, code := converse(t, map[string]any{
		"mounts":            api.MountsStatus{Mounted: []string{mount}},
		"registry.list":     registry.Page{},
		"snapshot.restore":  snapshot.RestoreReply{Root: mount},
		"snapshot.restored": snapshot.Restored{Done: true},
	}, "", "restore "+mount+"/site@monday --yes")
	if code != 0 || !slices.Contains(called, "snapshot.restore") {
		t.Errorf("exit code %d, called %v, printed %q", code, called, text)
	}
}

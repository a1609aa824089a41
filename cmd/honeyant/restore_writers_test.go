//go:build linux && !desk

package main

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
)

func TestARestoreSparesFilesThatAreOpenForWriting(t *testing.T) {
	mount := t.TempDir()
	var log syscall.Stat_t
	for _, err := range []error{os.Mkdir(mount+"/busy", 0o700), os.Mkdir(mount+"/calm", 0o700), os.WriteFile(mount+"/busy/log", nil, 0o600), syscall.Stat(mount+"/busy/log", &log)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for args, code := range map[string]int{"busy@monday --yes": command.Refused, "busy@monday --yes --force": 0, "busy@monday": 0, "calm@monday --yes": 0} {
		called, text, got := converse(t, map[string]any{
			"mounts":            api.MountsStatus{Mounted: []string{mount}},
			"registry.list":     registry.Page{},
			"writers.ls":        []handlers.Writer{{Machine: "web2", Inodes: []honeyant.Ino{honeyant.Ino(log.Ino)}}},
			"snapshot.restore":  snapshot.RestoreReply{Root: mount},
			"snapshot.restored": snapshot.Restored{Done: true},
		}, "", "restore "+mount+"/"+args)
		if got != code || slices.Contains(called, "snapshot.restore") != (code == 0) {
			t.Errorf("%s: exit code %d, called %v, printed %q", args, got, called, strings.TrimSpace(text))
		}
	}
}

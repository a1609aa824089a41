//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/storage/retention"
)

// A store that is named wrongly is told and not made.
func TestBackupFindRefusesWhatIsNoStore(t *testing.T) {
	t.Setenv("HONEYANT_DIR", t.TempDir())
	missing, file := filepath.Join(t.TempDir(), "typo"), filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{missing, file} {
		for _, args := range [][]string{{"backup", "find", path}, {"backup", "find", "--only", path}, {"backup", "restore", "--yes", path}} {
			if code := program().Run(context.Background(), args); code != command.Refused {
				t.Errorf("honeyant %v: exit code %d, want %d", args, code, command.Refused)
			}
		}
	}
	if _, err := os.Stat(missing); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s is there now: %v", missing, err)
	}
}

// Without a backup there is nothing to agree to.
func TestBackupRestoreWithoutABackupFails(t *testing.T) {
	for _, args := range [][]string{{"backup", "restore"}, {"backup", "restore", "--yes"}, {"backup", "find"}} {
		t.Setenv("HONEYANT_DIR", t.TempDir())
		if code := program().Run(context.Background(), args); code != command.Failed {
			t.Errorf("honeyant %v: exit code %d, want %d", args, code, command.Failed)
		}
	}
}

func TestBackupNowFailsForAStuckFarCopy(t *testing.T) {
	answers := map[string]any{"backup.make": api.BackupStatus{Number: 7}, "backup.past": retention.Status{Days: 7},
		"status": api.Status{Far: []api.FarStatus{{Kind: "bucket", Name: "archive", Problem: "it is full"}}}}
	for args, says := range map[string]string{"backup now": "Backup 7 holds", "backup now --json": `"number": 7`} {
		if _, text, code := converse(t, answers, "", args); code != command.Failed || !strings.Contains(text, says) {
			t.Errorf("%s: exit code %d: %s", args, code, text)
		}
	}
	answers["status"] = api.Status{}
	if _, text, code := converse(t, answers, "", "backup now"); code != command.Done {
		t.Errorf("without a far copy: exit code %d: %s", code, text)
	}
}

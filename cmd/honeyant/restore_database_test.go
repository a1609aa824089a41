//go:build linux && !desk

package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
)

func TestTheTrashReturnsNothingIntoADatabaseUnasked(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{"maria/data/ibdata1": {}, "pg/data/PG_VERSION": {}, "emptied/recipe.json": {}}); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/maria", "/maria/data", "/pg/"} {
		err := restoreFromTrash(t.Context(), nil, trash.Wanted{Path: dir + path}, false)
		if err == nil || !strings.Contains(err.Error(), "add --force") {
			t.Errorf("%s: %v", path, err)
		}
	}
	for _, path := range []string{"/emptied", "/gone", "/maria/my.cnf", "/maria/data/ibdata1"} {
		if holdsDatabase(dir + path) {
			t.Errorf("%s counts as a database", path)
		}
	}
}

func TestSchedulesNeedAPathAndTellTheirEnd(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("daily", 0o700); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]bool{"off": true, "nightly off": true, "daily off": false, "gone off": false} {
		if lacksSchedulePath(strings.Fields(line)) != want {
			t.Errorf("%q lacks a path: want %t", line, want)
		}
	}
	all := []snapshot.Schedule{{Path: "/a", Every: "daily", Keep: "7"}, {Path: "/a", Every: "nightly", Keep: "30"}}
	if got := removedSchedules(all, all[:1]); len(got) != 1 || !strings.Contains(got[0], "nightly keep=30 of /a") {
		t.Errorf("removed: %q", got)
	}
}

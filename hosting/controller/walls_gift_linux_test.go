package controller

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestAGiftStaysInItsTreeAndCanBeUndone(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	t.Chdir(t.TempDir())
	run := func(script, want string) {
		t.Helper()
		out, err := exec.Command("sh", "-ec", script).CombinedOutput()
		if got := strings.Join(strings.Fields(string(out)), " "); err != nil || got != want {
			t.Fatalf("%s: got %q, want %q: %v", script, got, want, err)
		}
	}
	run(`mkdir -m 751 site site/dir other; touch site/a other/file; mkfifo site/pipe; chown 33:34 site; chown 5:6 site/a
		ln site/a site/dir/b; ln other/file site/hard; ln -s ../other site/soft`, "")
	top, err := os.Open("site")
	must(t, err)
	defer top.Close()
	gift, err := NewGift(top, 70001)
	must(t, err)
	notes := t.TempDir() + "/owners"
	must(t, os.Symlink(notes, notes+".link"))
	if gift.Note(t.Context(), notes+".link") == nil {
		t.Error("the notes were written through a symlink")
	}
	must(t, gift.Note(t.Context(), notes))
	for range 2 {
		must(t, gift.Give(t.Context()))
		run("find * ! -uid 70001 -o ! -gid 70001; stat -c %a site", "other other/file site/hard 700")
	}
	if gift.Left() != 1 {
		t.Errorf("it counts %d files with a name elsewhere", gift.Left())
	}
	run("mkdir -p site/.service/volumes/db site/.service/paths; chown 999 site/.service/volumes/db", "")
	must(t, gift.Give(t.Context()))
	run("stat -c %u site/.service/volumes/db site/.service/paths", "999 70001")
	run("touch site/new; chown 70001:70001 site/new", "")
	gift, err = NewGift(top, 70001) // as on another machine
	must(t, err)
	must(t, gift.Recall(notes))
	must(t, gift.Undo(t.Context()))
	run("stat -c %u:%g site site/a site/soft site/new; stat -c %a site", "33:34 5:6 0:0 33:34 751")
}

//go:build linux && !desk

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/webui"
)

func TestFoldersAndEventsInATerminal(t *testing.T) {
	var out strings.Builder
	showFolders(&out, webui.Folders{TrashBytes: 2 << 20, SnapshotBytes: 3 << 30,
		Largest: []webui.Folder{{Path: "/srv/colony", Bytes: 5 << 30, Files: 12}, {Path: "/srv/colony/\x1b[2J", Bytes: 1 << 30, Files: 1}}})
	noon := time.Date(2027, 1, 2, 12, 0, 0, 0, time.Local)
	showEvents(&out, handlers.EventRecord{Dropped: noon.Add(-time.Hour),
		Events: []handlers.Event{{At: noon.Add(time.Hour), Kind: handlers.EventOver, Text: "n2 is back."}, {At: noon, Kind: "warning", Text: "n2 is down."}}})
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{`GiB 12 /srv/colony 1`, `GiB 1 /srv/colony/\x1b[2J`, "MiB, and 3", "Events until 2027-01-02 11:00 are only in",
		"12:00 warning n2 is down. 2027-01-02 13:00 over n2 is back."} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in:\n%s", want, &out)
		}
	}
}

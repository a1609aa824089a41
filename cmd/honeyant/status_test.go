//go:build linux && !desk

package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

// What people see of a colony at rest, and of one where a node keeps others waiting.
func TestStatusText(t *testing.T) {
	s := &api.Status{
		Leader: "n1",
		Health: "ok", Headline: "All is well. Any one machine can fail, and all files are still there.",
		Nodes: []api.NodeStatus{
			{ID: "n1", Name: "ada", Address: "10.0.0.1:7268", State: "up", Role: "voter", Leader: true, SilentSeconds: 0.8, UsedBytes: 5 << 30, AvailableBytes: 15 << 30, CapacityBytes: 20 << 30},
			{ID: "n2", Name: "bob", Address: "10.0.0.2:7268", State: "up", Role: "voter", SilentSeconds: 0.2, UsedBytes: 5 << 30, AvailableBytes: 15 << 30, CapacityBytes: 20 << 30},
		},
		Chunks: api.ChunkStatus{Total: 1280}, Bytes: api.ByteStatus{Capacity: 20 << 30, Used: 5 << 30, Available: 15 << 30},
		Backup: &api.BackupStatus{AgeSeconds: 600, Copies: 2, Bytes: 1 << 20},
		Mounts: []api.MountStatus{
			{Volume: "main", Path: "/srv/colony", OpenFiles: 3, HeldInodes: 5, SharedInodes: 120},
			{Volume: "main", Path: "/mnt", HeldInodes: 5, SharedInodes: 120},
		},
		Memory: api.MemoryStatus{RSSBytes: 90 << 20, CapBytes: 96 << 20},
	}
	shows := func(what, want string) {
		t.Helper()
		var out strings.Builder
		showStatus(&out, s)
		if got := out.String(); got != strings.TrimPrefix(want, "\n") {
			t.Errorf("%s:\n%s\nwant:%s", what, got, want)
		}
	}
	shows("at rest", `
All is well. Any one machine can fail, and all files are still there.

node  name  address        state  metadata  used     available  capacity
n1    ada   10.0.0.1:7268  up     leader    5.0 GiB  15 GiB     20 GiB
n2    bob   10.0.0.2:7268  up     voter     5.0 GiB  15 GiB     20 GiB

space   5.0 GiB used, 15 GiB available of 20 GiB
chunks  1280, 0 short of copies, 0 unreadable now
backup  metadata saved 10m0s ago on 2 stores, 1.0 MiB
mount   main at /srv/colony: 3 files open, 0 B unwritten, 0 B read ahead
mount   main at /mnt: 0 files open, 0 B unwritten, 0 B read ahead
leases  5 files and directories for this node alone, 120 shared; 0 recalled so far
journal empty
memory  90 MiB resident, cap 96 MiB
`)

	s.Findings = []api.Finding{{Level: "notice", Title: "n2 (bob) keeps others waiting for /srv/colony/a: it has not given it back for 3.2 s, and has been silent for 3.4 s."}}
	s.Nodes[1].SilentSeconds = 3.4
	s.Mounts = s.Mounts[:1]
	m := &s.Mounts[0]
	m.RecalledInodes, m.JournalRecords, m.JournalBytes, m.JournalAgeSeconds, m.SlowestFlush, m.LostChanges = 7, 12, 3300, 1.23, 0.149, 2
	shows("somebody waits", `
All is well. Any one machine can fail, and all files are still there.

- n2 (bob) keeps others waiting for /srv/colony/a: it has not given it back for 3.2 s, and has been silent for 3.4 s.

node  name  address        state              metadata  used     available  capacity
n1    ada   10.0.0.1:7268  up                 leader    5.0 GiB  15 GiB     20 GiB
n2    bob   10.0.0.2:7268  up, silent for 3s  voter     5.0 GiB  15 GiB     20 GiB

space   5.0 GiB used, 15 GiB available of 20 GiB
chunks  1280, 0 short of copies, 0 unreadable now
backup  metadata saved 10m0s ago on 2 stores, 1.0 MiB
mount   main at /srv/colony: 3 files open, 0 B unwritten, 0 B read ahead
leases  5 files and directories for this node alone, 120 shared; 7 recalled so far
journal 12 changes (3.2 KiB) not yet sent to the leader, the oldest 1.2s old; slowest flush so far 149ms
        2 local changes were lost to conflicts during a disconnection or could not be committed; see the log
memory  90 MiB resident, cap 96 MiB
`)
}

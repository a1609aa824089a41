package handlers

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

func TestUnstoredFilesAreSummedUp(t *testing.T) {
	var list []vfs.Unstored
	for n := range 1000 {
		why := honeyant.E("volume.Flush", honeyant.Unavailable, fmt.Sprint("chunk ", n), errors.New("they are down"))
		list = append(list, vfs.Unstored{Ino: honeyant.Ino(n + 5), Bytes: 10, Why: why, Stalled: n == 999})
	}
	s := api.Status{Unstored: []api.Unstored{{Node: "n1"}, {Node: "n2"}}}
	showUnstored(&s, "n1", noLosses().sumUnstored(t.Context(), list))
	showUnstored(&s, "n2", nil)
	if len(s.Unstored) != 1 {
		t.Fatalf("%+v", s.Unstored)
	}
	u, first := s.Unstored[0], api.UnstoredFile{Path: "inode 5", Inode: 5, Bytes: 10, Reason: "they are down"}
	if u.Files != 1000 || u.Bytes != 10_000 || !u.Stalled || len(u.Oldest) != shownUnstored || u.Oldest[0] != first {
		t.Errorf("%+v", u)
	}
}

func TestMappedFilesNeedTwoMachinesAtOnce(t *testing.T) {
	ago := func(ino honeyant.Ino, opened, wrote, closed time.Duration) alerts.Mapping {
		return alerts.Mapping{Ino: ino, Opened: opened * time.Second, Wrote: wrote * time.Second, Closed: closed * time.Second}
	}
	now := time.Now()
	files := noLosses().mappedFiles(t.Context(), map[honeyant.NodeID]*alerts.Facts{
		1: {Told: now, Mapped: &[]alerts.Mapping{ago(5, 100, 3, 0), ago(6, 100, 50, 50), ago(7, 100, 3, 0)}},
		2: {Told: now, Mapped: &[]alerts.Mapping{ago(5, 40, 40, 40), ago(6, 50, 50, 0)}}, // a short backup; a hand-over
		3: {},                                                                            // an older program
	})
	if len(files) != 1 || files[0].Ino != 5 || !slices.Equal(files[0].Machines, []honeyant.NodeID{1, 2}) {
		t.Errorf("%+v", files)
	}
}

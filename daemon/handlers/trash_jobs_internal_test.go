package handlers

import (
	"testing"

	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestTheTrashsMetadataGivesWayToAKubelet(t *testing.T) {
	for needs, want := range map[int64]int64{0: -70, 150: 30} {
		if got := diskLacks(&alerts.Facts{DiskAll: 1000, DiskLow: 170, DiskNeeds: needs}); got != want {
			t.Errorf("a kubelet needs %d: the disk lacks %d, want %d", needs, got, want)
		}
	}
}

package alerts_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestAFullColonyNamesItsTrash(t *testing.T) {
	for trash, want := range map[int64]bool{0: false, 1 << 20: false, 900 << 20: true} {
		room := alerts.FreeSpace{Known: true, Capacity: 1 << 30, Available: 1 << 20, Open: 3, Trash: trash}
		named := false
		for _, f := range alerts.Judge(&alerts.Snapshot{Room: room}, &alerts.Settings{}, nil) {
			named = named || f.Key == "disks/all" && strings.Contains(f.Do, "honeyant trash empty")
		}
		if named != want {
			t.Errorf("with %d bytes in the trash: named is %t", trash, named)
		}
	}
}

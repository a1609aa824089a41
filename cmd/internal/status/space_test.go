package status

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestStatusShowsWhatTheTrashUses(t *testing.T) {
	for trash, want := range map[int64]string{0: "4.0 KiB used, ", 2048: "4.0 KiB used (2.0 KiB by the trash), "} {
		var out strings.Builder
		Colony(&out, &api.Status{Bytes: api.ByteStatus{Used: 4096, Trash: trash}})
		if !strings.Contains(out.String(), want) {
			t.Errorf("lacks %q:\n%s", want, &out)
		}
	}
}

func TestStatusDividesTheSpace(t *testing.T) {
	var out strings.Builder
	Colony(&out, &api.Status{Bytes: api.ByteStatus{Used: 10 << 10, Files: 4 << 10, Trash: 3 << 10, Snapshots: 2 << 10, Waste: 1 << 10}})
	if want := "10 KiB used, 0 B available of 0 B\n        files 4.0 KiB, trash 3.0 KiB, snapshots 2.0 KiB, waste 1.0 KiB (before compression)\n"; !strings.Contains(out.String(), want) {
		t.Errorf("lacks %q:\n%s", want, &out)
	}
}

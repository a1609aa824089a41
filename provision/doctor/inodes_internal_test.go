package doctor

import (
	"testing"

	"github.com/honeyant/honeyant/internal/host/diskspace"
)

func TestInodesAreNamedWhenTheyRunOut(t *testing.T) {
	if found := append(judgeInodes(diskspace.Count{}), judgeInodes(diskspace.Count{Total: 1000, Free: 500})...); len(found) > 0 {
		t.Errorf("%+v", found)
	}
	for free, want := range map[int64]Level{50: Note, 0: Bad} {
		if found := judgeInodes(diskspace.Count{Total: 1000, Free: free}); len(found) != 1 || found[0].Level != want {
			t.Errorf("with %d free: %+v", free, found)
		}
	}
}

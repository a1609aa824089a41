package vfs_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// A daemon has died with two runs of an upload, which then went on through another machine.
func TestBytesThatTheFileHasAreNotLost(t *testing.T) {
	const half = 100_000
	sent := pattern(2*half, 1)
	changed := slices.Clone(sent)
	changed[len(changed)-1]++
	for name, c := range map[string]struct {
		file []byte
		lost int64
	}{
		"all were sent again": {sent, 0},
		"one byte differs":    {changed, half},
		"the file is shorter": {sent[:2*half-1], half},
		"other bytes":         {pattern(2*half, 2), 2 * half},
	} {
		synctest.Test(t, func(t *testing.T) {
			colony := vfstest.NewCluster(t, 3, 1<<30)
			other := colony.Open(t, nil)
			save(t, other, 1, "film", c.file)
			ino := uint64(lookup(t, other, 1, "film").Ino)

			var lost int64
			v := colony.Open(t, func(o *vfs.Options) { o.OnLoss = func(l vfs.Loss) { lost += l.Bytes } })
			runs := []handover.Run{{Ino: ino, Data: sent[:half]}, {Ino: ino, Off: half, Data: sent[half:]}}
			reopened, err := v.Resume(bg, handover.Load(nil, &handover.Bytes{Runs: runs}))
			if err != nil {
				t.Fatal(err)
			}
			reopened()
			if lost != c.lost {
				t.Errorf("%s: %d bytes are reported as lost, want %d", name, lost, c.lost)
			}
		})
	}
}

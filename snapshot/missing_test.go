package snapshot_test

import (
	"testing"

	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/snapshot"
	"github.com/honeyant/honeyant/volume/volumetest"
)

func TestARestoreNamesFilesWithLostData(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"))
		save(t, r.a, "d/large", volumetest.Bytes(100_000, 1))
		save(t, r.a, "d/small", []byte("in the metadata"))
		r.create("/d", "s")
		for _, c := range []struct {
			from, to, missing string
			lost              bool
		}{{"/d", "/whole", "", false}, {"/d", "/tree", "/tree/large", true}, {"/d/large", "/one", "/one", true}, {"/d/small", "/small", "", true}} {
			r.gone = func(*meta.ChunkInfo) bool { return c.lost }
			r.lead(r.c.Leader.Direct())
			done, err := r.restore(snapshot.Wanted{Path: c.from, Name: "s", To: c.to})
			got := ""
			for _, f := range done.MissingFiles {
				got += f.Path
			}
			if err != nil || done.Error != "" || got != c.missing || int(done.Missing) != len(done.MissingFiles) {
				t.Errorf("%s to %s: %+v, %v", c.from, c.to, done, err)
			}
		}
	})
}

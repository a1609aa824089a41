package vfs_test

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// Right after any change, a seek finds what the leader finds: on the writer's machine, on another
// that keeps the file open, and on one without leases.
func TestSeekAgreesWithTheLeader(t *testing.T) {
	const room = 300_000
	synctest.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(1, 1))
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		a, _ := c.OpenLeased(t, nil)
		b, _ := c.OpenLeased(t, nil)
		leader, writer := c.NewLeased(t, nil), newKeepingMount(a)
		files := []*vfs.File{create(t, a, "f")}
		write(t, files[0], pattern(room, 1), 0)
		for round := range 40 {
			what := writer.change(t, files[0], rng)
			if err := files[0].Fsync(bg, false); err != nil {
				t.Fatal(err)
			}
			if round == 10 {
				files = append(files, open(t, b, "f", vfs.OpenFlags{Read: true}), open(t, c.Open(t, nil), "f", vfs.OpenFlags{Read: true}))
			}
			for range 20 {
				off, hole, which := rng.Int64N(2*room)>>rng.IntN(3), rng.IntN(2) == 0, rng.IntN(len(files))
				got, err := files[which].Seek(bg, off, hole)
				want, wantErr := meta.Do(bg, leader, &meta.Seek{Volume: 1, Ino: files[0].Ino(), Offset: uint64(off), Hole: hole})
				if honeyant.KindOf(err) != honeyant.KindOf(wantErr) || (err == nil) != (wantErr == nil) || err == nil && uint64(got) != want.Offset {
					t.Fatalf("after %s, machine %d, from %d, hole %t: %d, %v; want %v, %v", what, which, off, hole, got, err, want, wantErr)
				}
			}
		}
		for _, f := range files {
			closeFile(t, f)
		}
	})
}

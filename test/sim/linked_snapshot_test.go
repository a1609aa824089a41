package sim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

func TestSnapshotOfALinkedBucket(t *testing.T) {
	s3 := buckettest.New()
	sim.Run(t, sim.Options{Nodes: 1, Buckets: s3}, func(c *sim.Cluster) {
		h, ctx := c.Leader(), c.TB.Context()
		files := sim.Files{Host: h}
		take := func(name string) {
			succeed(c, h.Command("snapshot.begin", snapshot.Request{Path: "/", Name: name}, nil))
			c.Eventually("it is ready", time.Minute, func() bool { return slices.Contains(snapshots(c), name) })
		}
		restore := func(w snapshot.Wanted) {
			var r snapshot.Restored
			succeed(c, h.Command("snapshot.bring", w, &r))
			c.Eventually("it is restored", time.Minute, func() bool {
				succeed(c, h.Command("snapshot.restored", snapshot.RestoredRequest{ID: r.ID}, &r))
				return r.Done
			})
		}
		expect := func(dir string, link bool) {
			c.TB.Helper()
			names, err := files.List(ctx, dir)
			if succeed(c, err); slices.Contains(names, "b") != link || !slices.Contains(names, "f") {
				c.TB.Fatalf("%s has %q", dir, names)
			}
			if link {
				a, err := files.Stat(ctx, dir+"/b/linked-bucket")
				succeed(c, err)
				if target, err := h.Volume().ReadLink(ctx, a.Ino); target != "s3://test" {
					c.TB.Errorf("%q, %v", target, err)
				}
			}
		}
		req := api.LinkRequest{Path: "/d/b", InVolume: true, Location: s3.Client("").Location(), Credentials: buckettest.Credentials}
		succeed(c, files.Mkdir(ctx, "d"))
		succeed(c, files.Put(ctx, "d/f", []byte("beside it")))
		succeed(c, h.Command("volume.link", req, nil))
		take("s")
		expect(".snapshots/s/d", true)
		restore(snapshot.Wanted{Path: "/d", Name: "s", To: "/linked"})
		expect("linked", true)

		succeed(c, h.Command("volume.unlink", req, nil))
		sim.Sleep(2 * time.Second)
		fsck(c)
		restore(snapshot.Wanted{Path: "/d", Name: "s", To: "/unlinked"})
		expect("unlinked", true)
		take("later")
		expect(".snapshots/later/d", false)

		succeed(c, h.Command("volume.link", req, nil))
		take("again")
		restore(snapshot.Wanted{Path: "/d", Name: "again", Replace: true})
		expect("d", true)
		fsck(c)
	})
}

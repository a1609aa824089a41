package sim_test

import (
	"bytes"
	"crypto/rand"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk/chunktest"
	"github.com/honeyant/honeyant/test/sim"
)

// Two machines that only mount read from a store in another zone, and from a bucket.
func TestDiskCache(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	s3 := buckettest.New()
	sim.Run(t, sim.Options{Buckets: s3, Tune: func(c *config.Config) {
		if c.Name != "n1" {
			c.Zone, c.Stores = "office", nil
		}
	}}, func(c *sim.Cluster) {
		const size = 200_000
		sim.Sleep(70 * time.Second) // until level 2
		for round := range 2 {
			data := chunktest.Bytes(round, size)
			succeed(c, sim.Files{Host: c.Host(1)}.Put(c.TB.Context(), "/file", data))
			read := func(id honeyant.NodeID, hit, borrowed, missed int64) {
				t.Helper()
				var a, b api.CacheStatus
				succeed(c, c.Host(id).Command("cache", nil, &a))
				wantContent(c, id, "/file", data)
				succeed(c, c.Host(id).Command("cache", nil, &b))
				if b.HitBytes-a.HitBytes != hit || b.NeighbourBytes-a.NeighbourBytes != borrowed || b.MissBytes-a.MissBytes != missed {
					t.Errorf("round %d, %v: from %+v to %+v", round, id, a, b)
				}
			}
			read(1, 0, 0, int64(round)*size) // a machine does not cache its own store
			read(2, 0, 0, size)
			read(2, size, 0, 0)
			read(3, 0, size, 0)
			if round == 0 {
				succeed(c, c.Host(1).Command("store.add", api.BucketRequest{Location: s3.Client("").Location(), Credentials: buckettest.Credentials}, nil))
				sim.Sleep(5 * time.Second)
				succeed(c, c.Host(1).Command("policy.set", handlers.PolicyRequest{Path: "/", InVolume: true, Set: []string{"placement=pinned:" + buckettest.Name}}, nil))
				sim.Sleep(30 * time.Second)
			}
		}
	})
}

func TestPlanMeasuresTheData(t *testing.T) {
	withLink(t, 3, func(r linkRig) {
		sim.Sleep(30 * time.Second)
		random := make([]byte, 1e6)
		rand.Read(random)
		succeed(r.Cluster, r.files.Put(r.TB.Context(), "/random", random))
		succeed(r.Cluster, r.files.Put(r.TB.Context(), "/text", bytes.Repeat([]byte("ant"), 1e6)))
		succeed(r.Cluster, r.files.Remove(r.TB.Context(), "/random"))
		r.s3.Put("object", random[:200_000])
		for _, h := range r.Hosts() {
			wantContent(r.Cluster, h.ID, "/b/object", random[:200_000])
		}
		sim.Sleep(10 * time.Second)
		var d advice.Data
		succeed(r.Cluster, r.files.Host.Command("colony.data", nil, &d))
		if d.FilesGB != 0.004 || d.TrashGB != 0.001 || d.DiskCopies != 2 || d.Compression < 3 || d.Compression > 4 ||
			d.Cache.BucketHits != 400_000 || d.Cache.BucketMisses != 200_000 {
			t.Errorf("%+v", d)
		}
	})
}

package csi

import (
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// A claim with its own copies still gets a copy off site, whether it or the root's policy is older.
func ownCopiesInherit(t *testing.T, a, b *machine) {
	place := bucket.Location{Bucket: buckettest.Name, Prefix: "c/", Endpoint: buckettest.New().Listen(t)}
	must(t, a.driver.daemon.Call(t.Context(), "store.add", api.BucketRequest{Name: "cold", Location: place, Credentials: buckettest.Credentials}, nil))
	var claims []string
	create := func(req *spec.CreateVolumeRequest) {
		req.Parameters = map[string]string{"copies": "2"}
		must(t, b.create(req))
		claims = append(claims, b.driver.volumes.Path(req.Name))
	}
	inherit := func(far, bucket string) {
		t.Helper()
		for _, path := range claims {
			var p api.PolicyStatus
			if b.JSON(&p, "policy", "get", path); p.Auto || p.Copies != 2 || p.Far != far || p.Bucket != bucket {
				t.Errorf("%+v, want far=%s bucket=%s", p, far, bucket)
			}
		}
	}
	create(request("early", once, 0))
	_, err := b.CreateSnapshot(t.Context(), &spec.CreateSnapshotRequest{Name: "early", SourceVolumeId: "early"})
	must(t, err)
	a.OK("policy", "set", a.Mount, "far=cold")
	create(request("late", once, 0))
	create(restoring("restored", "early", once, 0))
	inherit("cold", "")
	a.OK("policy", "set", a.Mount, "far=off", "bucket=cold")
	inherit("", "cold")
}

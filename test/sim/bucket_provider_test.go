package sim_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

func TestBucketBehindAProxyThatSays404(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, _ *sim.Host) {
		reader := b.Join()
		b.s3.Play(buckettest.Provider{Proxy404: true})
		time.AfterFunc(8*time.Second, func() { b.s3.Play(buckettest.Provider{}) })
		b.readAll(reader)
		if s := status(b.Cluster); s.Chunks.Lost+s.Chunks.UnderReplicated > 0 {
			t.Errorf("%+v", s.Chunks)
		}
	})
}

func TestBucketIsFull(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, h *sim.Host) {
		b.must(b.policy("both", "bucket=cold"))
		b.s3.Play(buckettest.Provider{Full: buckettest.Answer{Status: http.StatusForbidden, Code: "AccessDenied", Message: "Bucket size quota is reached"}})
		if err := b.write("d/new"); !errors.Is(err, honeyant.NoSpace) {
			t.Error(err)
		}
		b.must(b.write("both/f"))
		b.awaitFinding("the bucket is full (403 AccessDenied: Bucket size quota is reached)")
		b.readAll(h)
		b.s3.Play(buckettest.Provider{})
		b.awaitCopies("both/f", 1, 1)
	})
}

func TestBucketArchivesAnObject(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, _ *sim.Host) {
		reader := b.Join()
		b.s3.Play(buckettest.Provider{Archived: true})
		began := time.Now()
		if _, err := (sim.Files{Host: reader}).Get(b.TB.Context(), "d/old"); err == nil || time.Since(began) > 5*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		b.awaitFinding("damaged or gone")
		b.s3.Play(buckettest.Provider{})
		b.awaitHealth()
		b.readAll(reader)
	})
}

func TestBucketThatKeepsVersionsSaysSo(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		for _, keeps := range []bool{true, false} {
			b.s3.Play(buckettest.Provider{Versions: true, KeepsVersions: keeps})
			var added api.BucketStatus
			if b.must(b.Leader().Command("store.add", coldBucket, &added)); added.KeepsVersions != keeps || status(b.Cluster).Buckets[0].KeepsVersions != keeps {
				t.Errorf("%+v", added)
			}
		}
	})
}

func TestBucketDoesNotHideTheMachinesRoom(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		var room [][2]int64
		for _, words := range []string{"copies=2", "copies=3 bucket=cold"} {
			b.must(b.Leader().Node().SetPolicy(b.TB.Context(), handlers.PolicyRequest{Path: "/", Set: strings.Fields(words)}))
			sim.Sleep(5 * time.Second)
			df, err := b.Leader().Volume().StatFS(b.TB.Context())
			b.must(err)
			room = append(room, [2]int64{int64(df.TotalBytes), status(b.Cluster).Bytes.Capacity})
		}
		if room[0] != room[1] {
			t.Errorf("df and status show %d without the bucket, and %d with it", room[0], room[1])
		}
	})
}

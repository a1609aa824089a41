package sim_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

const overtaken = "has a backup that this colony has not made"

// withOldImage runs a test on a stopped machine that was put back to before the file d/new.
func withOldImage(t *testing.T, test func(*bucketColony, *sim.Host, buckets.Source)) {
	withSavedFile(t, func(b *bucketColony, h *sim.Host) {
		image, source := h.Image(), b.source()
		b.must(b.write("d/new"))
		b.backUp(h)
		b.PowerOff(h.ID)
		sim.Sleep(2 * time.Second) // backups have their time to the second
		h.PutBack(image, true)
		test(b, h, source)
	})
}

func (b *bucketColony) expectOvertaken(want bool) {
	b.TB.Helper()
	if s := status(b.Cluster); s.Buckets[0].Overtaken != want || strings.Contains(fmt.Sprint(s.Summary), overtaken) != want {
		b.TB.Fatalf("want %t: %+v, %q", want, s.Buckets, s.Summary)
	}
}

// backupsIn returns the complete backups in a bucket, the newest first.
func (b *bucketColony) backupsIn(source buckets.Source) []*backup.Found {
	r, err := buckets.Recover(b.TB.Context(), source)
	b.must(err)
	defer r.Close()
	return slices.DeleteFunc(r.Backups, func(f *backup.Found) bool { return f.Missing > 0 })
}

func TestOldImageOnlyReadsTheBucket(t *testing.T) {
	withOldImage(t, func(b *bucketColony, h *sim.Host, source buckets.Source) {
		b.forbidChanges()
		b.Start(h.ID)
		if b.write("d/refused") == nil {
			t.Error("a file was acknowledged for the bucket")
		}
		b.tidy(h)
		b.expectOvertaken(true)
		b.expectSummary(h, "honeyant backup restore --from s3://test/c")
		_, err := b.at().Get(b.TB.Context(), "d/old")
		b.must(err)

		b.PowerOff(h.ID)
		b.s3.Inject(nil)
		restored := b.Rebuild(source)
		b.readAll(restored)
		b.backUp(restored)
		b.expectOvertaken(false)
	})
}

// Its own backups pass the bucket's numbers meanwhile, and a new key takes nothing back.
func TestOldImageThatCannotReachTheBucketAtFirst(t *testing.T) {
	withOldImage(t, func(b *bucketColony, h *sim.Host, _ buckets.Source) {
		before := b.s3.Keys("c/")
		b.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Deny: true} })
		b.Start(h.ID)
		for range 5 {
			b.backUp(b.Leader())
		}
		b.Stop(h.ID)
		b.Start(h.ID)
		b.expectOvertaken(false)
		b.s3.Inject(nil)
		b.must(h.Command("store.add", coldBucket, nil))
		b.expectOvertaken(true)
		if after := b.s3.Keys("c/"); !slices.Equal(after, before) {
			t.Errorf("%q became %q", before, after)
		}
	})
}

func TestOldImageTakesTheBucketBack(t *testing.T) {
	withOldImage(t, func(b *bucketColony, h *sim.Host, source buckets.Source) {
		before, theirs := b.s3.Keys("c/"), b.backupsIn(source)[0]
		b.Start(h.ID)
		b.awaitFinding(overtaken)
		b.must(h.Command("store.add", coldBucket, nil))
		if ours := b.backupsIn(source)[0]; ours.Number <= theirs.Number {
			t.Errorf("backup %d follows %d", ours.Number, theirs.Number)
		}
		b.must(b.at().Overwrite(b.TB.Context(), "d/old", make([]byte, 150_000))) // the other copy needs it
		b.tidy(h)
		b.Stop(h.ID)
		b.Start(h.ID)
		b.must(b.write("d/after"))
		b.expectOvertaken(false)
		b.expectSummary(h, "was taken back")
		for _, key := range before {
			if _, ok := b.s3.Get(key); !ok {
				t.Errorf("%s is gone", key)
			}
		}
		delete(b.files, "d/after")
		b.PowerOff(h.ID)
		source.At = theirs.Made
		b.readAll(b.Rebuild(source))
	})
}

// A second copy that counts in step leaves objects with the same number and another generation.
func TestSecondCopyInStepIsNoticedWithFewListings(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, h *sim.Host) {
		sim.Sleep(70 * time.Second) // past the first audit
		var lists atomic.Int32
		b.s3.Inject(func(_, key string) buckettest.Fault {
			if key == "" {
				lists.Add(1)
			}
			return buckettest.Fault{}
		})
		for range 13 {
			sim.Sleep(time.Minute)
			b.backUp(h)
		}
		b.expectOvertaken(false)
		id, _, _ := strings.Cut(slices.Max(b.s3.Keys("c/backups/")), "-")
		b.s3.Put(id+"-00000000000001", nil)
		sim.Sleep(2 * time.Minute)
		b.backUp(h)
		b.expectOvertaken(true)
		if lists.Load() != 1 {
			t.Errorf("%d listings in 15 minutes", lists.Load())
		}
	})
}

func TestInterruptedBackupsAreNoSignOfAnotherCopy(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		b.must(b.policy("d", "placement=pinned:cold"))
		for round := range 2 {
			leader, before := b.Leader(), slices.Max(b.s3.Keys("c/backups/"))
			b.s3.Inject(func(method, _ string) (f buckettest.Fault) {
				if method == http.MethodHead { // the upload has no known outcome yet
					f.Delay = time.Second
				}
				return f
			})
			ended := make(chan error)
			go func() { ended <- leader.Command("backup.make", nil, nil) }()
			b.Eventually("an upload", time.Minute, func() bool { return slices.Max(b.s3.Keys("c/backups/")) > before })
			b.PowerOff(leader.ID)
			<-ended
			b.s3.Inject(nil)
			b.Start(leader.ID)
			for _, h := range b.Hosts() {
				b.must(sim.Files{Host: h}.Put(b.TB.Context(), fmt.Sprint("d/", round, h.ID), make([]byte, 150_000)))
			}
			b.expectOvertaken(false)
		}

		behind := b.other()
		b.Stop(behind.ID)
		b.backUp(b.Leader())
		b.PowerOff(behind.ID%3+1, (behind.ID+1)%3+1)
		b.Promote(behind.ID)
		b.Start(behind.ID)
		b.must(b.write("d/promoted"))
		b.expectOvertaken(false)
	})
}

package sim_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

func (b *bucketColony) backUp(h *sim.Host) (made api.BackupStatus) {
	b.TB.Helper()
	b.must(h.Command("backup.make", handlers.BackupRequest{}, &made))
	return made
}

// tidy gives a colony every reason to delete what it does not know.
func (b *bucketColony) tidy(h *sim.Host) {
	b.TB.Helper()
	h.Volume()
	sim.Sleep(10 * time.Second)
	b.must(h.Command("fsck.confirm", nil, nil))
	for range 3 {
		sim.Sleep(70 * time.Second)
		b.backUp(h)
	}
	sim.Sleep(70 * time.Second)
}

// forbidChanges fails the test at any upload or deletion.
func (b *bucketColony) forbidChanges() {
	b.s3.Inject(func(method, key string) buckettest.Fault {
		if method == http.MethodPut || method == http.MethodDelete {
			b.TB.Errorf("%s %s", method, key)
		}
		return buckettest.Fault{}
	})
}

func (b *bucketColony) expectSummary(h *sim.Host, text string) {
	b.TB.Helper()
	var s api.Status
	if b.must(h.Command("status", nil, &s)); !strings.Contains(fmt.Sprint(s.Summary), text) {
		b.TB.Errorf("status lacks %q: %q", text, s.Summary)
	}
}

// withSavedFile runs a test on one machine whose backup knows the pinned file d/old.
func withSavedFile(t *testing.T, test func(*bucketColony, *sim.Host)) {
	withBucket(t, 1, func(b *bucketColony) {
		b.must(b.policy("d", "placement=pinned:cold"))
		b.must(b.write("d/old"))
		b.backUp(b.Leader())
		test(b, b.Leader())
	})
}

func TestTrialRestoreOnlyReads(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, live *sim.Host) {
		source := b.source()
		source.Trial = true
		b.Stop(live.ID)
		b.forbidChanges()
		if live.RestoreFromBucket(source) == nil {
			t.Fatal("a trial replaced a member's metadata")
		}
		trial := b.Rebuild(source)
		b.s3.FailNext(5, buckettest.Fault{SlowDown: true}) // the probe after a failure only reads too
		b.readAll(trial)
		b.forbidChanges()
		if (sim.Files{Host: trial}).Put(b.TB.Context(), "d/new", make([]byte, 150_000)) == nil {
			t.Error("the trial acknowledged a file for the bucket")
		}
		if trial.Command("store.add", coldBucket, nil) == nil {
			t.Error("the trial took the bucket")
		}
		b.tidy(trial)
		b.expectSummary(trial, "trial restore")
		b.s3.Inject(nil)
		b.Start(live.ID)
		b.must(sim.Files{Host: live}.Put(b.TB.Context(), "d/new", make([]byte, 150_000)))
		if made := b.backUp(live); made.Warning != "" {
			t.Error(made.Warning)
		}
	})
}

func TestBucketChangesHands(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, live *sim.Host) {
		b.Rebuild(b.source()).Volume()
		for _, id := range []honeyant.NodeID{2, 1} {
			owner, other := b.Host(id), b.Host(3-id)
			if owner == live {
				b.must(live.Command("store.add", coldBucket, nil))
			}
			b.must(sim.Files{Host: owner}.Put(b.TB.Context(), fmt.Sprint("d/", id), make([]byte, 150_000)))
			b.Stop(id)
			b.forbidChanges()
			b.tidy(other)
			if (sim.Files{Host: other}).Put(b.TB.Context(), "d/refused", make([]byte, 150_000)) == nil {
				t.Error("a file was acknowledged that the owner would delete")
			}
			b.readAll(other)
			b.expectSummary(other, "another copy owns it")
			b.s3.Inject(nil)
			b.Start(id)
			owner.Volume()
		}
	})
}

func TestBucketKeepsOlderObjectsAfterConfirmation(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, live *sim.Host) {
		b.must(b.write("d/after the backup"))
		source, before := b.source(), b.objects()
		b.PowerOff(live.ID)
		b.tidy(b.Rebuild(source))
		if !slices.Equal(b.objects(), before) {
			t.Errorf("%q within minutes, of %q", b.objects(), before)
		}
	})
}

// A restore from the machine's own store raises the incarnation without a look at the bucket.
func TestBucketFollowsALocalRestore(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, h *sim.Host) {
		b.Stop(h.ID)
		h.LoseMetadata()
		_, err := h.Restore()
		b.must(err)
		b.Start(h.ID)
		b.must(b.write("d/new"))
		made := b.backUp(h)
		if marker, _ := b.s3.Get("c/honeyant.json"); made.Warning != "" || !strings.Contains(string(marker), `"incarnation": 2`) {
			t.Errorf("%q, %s", made.Warning, marker)
		}
	})
}

func TestBucketThatCannotRestore(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, h *sim.Host) {
		expect := func(fault string) {
			t.Helper()
			var r api.FsckReport
			if b.must(h.Command("fsck", nil, &r)); r.OK != (fault == "") || !strings.Contains(fmt.Sprint(r.Faults), fault) {
				t.Errorf("want %q: %+v", fault, r)
			}
		}
		expect("")
		sim.Sleep(2 * time.Second)
		older := b.s3.Keys("c/backups/")
		b.backUp(h)
		newest := slices.DeleteFunc(b.s3.Keys("c/backups/"), func(key string) bool { return slices.Contains(older, key) })
		data, _ := b.s3.Get(newest[1])
		data[len(data)/2] ^= 1
		b.s3.Put(newest[1], data)
		expect("lost its newest backup")
		for _, key := range b.s3.Keys("c/backups/") {
			b.s3.Delete(key)
		}
		expect("no complete backup")
		if made := b.backUp(h); made.Copies != 2 || made.Warning != "" {
			t.Errorf("%+v", made)
		}
		expect("")

		b.s3.Delete("c/honeyant.json")
		if made := b.backUp(h); made.Copies != 1 || !strings.Contains(made.Warning, "honeyant.json") {
			t.Errorf("%+v", made)
		}
		b.awaitFinding("honeyant.json is missing")
		expect("honeyant store add s3://test/c")
		b.must(h.Command("store.add", coldBucket, nil))
		expect("")
	})
}

// copyBucket copies the objects of one prefix to another.
func (b *bucketColony) copyBucket(from, to string) api.BucketRequest {
	for _, key := range b.s3.Keys(from) {
		data, _ := b.s3.Get(key)
		b.s3.Put(to+strings.TrimPrefix(key, from), data)
	}
	req := coldBucket
	req.Location.Prefix = to
	return req
}

func TestBucketMovesToItsCopy(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		put := func(h *sim.Host, name string) error {
			b.files[name] = []byte(strings.Repeat(name, 20_000))
			return sim.Files{Host: h}.Put(b.TB.Context(), name, b.files[name])
		}
		b.must(b.policy("d", "placement=pinned:cold"))
		for _, h := range b.Hosts() {
			b.must(put(h, fmt.Sprint("d/before", h.ID)))
		}
		idle, busy := b.other(), b.Host(b.other().ID%3+1)
		req := b.copyBucket("c/", "new/")
		b.must(b.write("d/not copied"))
		sim.Sleep(30 * time.Second)

		// An upload begins before the move and ends after the old bucket was listed.
		late := make(chan error)
		b.s3.FailNext(1, buckettest.Fault{Delay: 9 * time.Second})
		go func() { late <- put(busy, "d/in flight") }()
		sim.Sleep(time.Second)
		var added api.BucketStatus
		if b.must(b.Leader().Command("store.add", req, &added)); added.MovedFrom == "" || added.MovingFrom == "" {
			t.Errorf("%+v", added)
		}
		b.must(<-late)
		if got := len(b.s3.Keys("new/chunks/")); got < 4 {
			t.Errorf("%d objects in the new bucket after the late upload", got)
		}
		b.must(b.write("d/only in the new one"))
		b.readAll(idle)
		left := b.objects()
		b.must(put(idle, "d/after"))
		if !slices.Equal(b.objects(), left) {
			t.Error("an idle machine wrote to the old bucket")
		}

		b.await("the move ends", func() bool { return status(b.Cluster).Buckets[0].MovingFrom == "" })
		for _, key := range b.s3.Keys("c/") {
			b.s3.Delete(key)
		}
		b.readAll(b.Join())
		fsck(b.Cluster)
	})
}

func TestBucketMovesFromOneThatIsGone(t *testing.T) {
	withSavedFile(t, func(b *bucketColony, h *sim.Host) {
		req := b.copyBucket("c/", "new/")
		lists := 0
		b.s3.Inject(func(_, key string) buckettest.Fault {
			if key == "" {
				lists++
			}
			return buckettest.Fault{Deny: key == "" && lists == 1 || strings.HasPrefix(key, "c/")}
		})
		var added api.BucketStatus
		if b.must(h.Command("store.add", req, &added)); added.MovedFrom == "" || added.MovingFrom != "" {
			t.Errorf("%+v", added)
		}
		b.readAll(b.Join())
	})
}

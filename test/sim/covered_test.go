package sim_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// withCover runs a test on one machine, for each way to keep all files in a bucket.
func withCover(t *testing.T, test func(f *farColony, words string)) {
	for _, words := range []string{"far=cold", "bucket=cold", "placement=pinned:cold"} {
		t.Run(words, func(t *testing.T) {
			withFar(t, ids(1), nil, func(f *farColony) {
				sim.Sleep(time.Second) // a store that has just started refuses chunks
				f.backUpNow()
				f.pause("scrub") // it downloads an object now and then
				f.setWords("/", words+" trash=off")
				for i := range 3 {
					f.must(f.write(fmt.Sprint("old", i)))
				}
				began := time.Now()
				f.awaitCover(3, 0, 0, "[/] []")
				took := time.Since(began)
				sim.Sleep(2 * time.Second) // the bytes are counted once a second
				if s := status(f.Cluster); took > 4*farEvery || s.Buckets[0].StoredBytes != 450_000 {
					f.TB.Errorf("covered after %v: %+v", took, s.Buckets)
				}
				test(f, words)
			})
		})
	}
}

// disaster loses the machine. Exactly what status has called covered must come back.
func (f *farColony) disaster() {
	f.TB.Helper()
	said, source := status(f.Cluster).OffSite, f.source()
	f.PowerOff(f.near...)
	f.connect()
	h := f.restore(source)
	h.Volume()
	got := map[string][]byte{}
	for name := range f.files {
		data, err := sim.Files{Host: h}.Get(f.TB.Context(), name)
		if err != nil {
			f.TB.Logf("after the restore, %s: %v", name, err)
		}
		got[name] = data
	}
	if back := sameBytes(f.files, got); !said.Counted || back != said.CoveredBytes {
		f.TB.Errorf("%d bytes came back, and status said %+v", back, said)
	}
}

// File data arrives, and no metadata does.
func TestCoveredIsWhatComesBack(t *testing.T) {
	withCover(t, func(f *farColony, words string) {
		sim.Sleep(30 * time.Second)
		requests, number := f.s3.Requests(), status(f.Cluster).Backup.Number
		sim.Sleep(time.Minute)
		if f.s3.Requests() != requests || status(f.Cluster).Backup.Number != number {
			f.TB.Errorf("%d requests at rest", f.s3.Requests()-requests)
		}
		f.pause("backup")
		f.s3.Inject(func(method, key string) buckettest.Fault {
			return buckettest.Fault{Deny: method == "PUT" && strings.Contains(key, "backups/")}
		})
		mustAll(f.Cluster, f.write("new"), f.write("old0"), f.write("brief"), f.at().Remove(f.TB.Context(), "brief"))
		f.await("the data", func() bool { return status(f.Cluster).Buckets[0].StoredBytes == 600_000 })
		f.awaitCover(2, 2, 0, "[/] []")
		f.setWords("/", "trash=1d") // all chunks are counted anew
		sim.Sleep(20 * time.Second)
		f.awaitCover(2, 2, 0, "[/] []")
		f.disaster()
	})
}

// The backup that follows a new policy is there before the old files are.
func TestLateCopiesAreCoveredOnceABackupListsThem(t *testing.T) {
	for _, words := range []string{"bucket=cold", "placement=pinned:cold"} {
		t.Run(words, func(t *testing.T) {
			withFar(t, ids(1), nil, func(f *farColony) {
				mustAll(f.Cluster, f.write("a"), f.write("b"))
				f.pause("heal", "balance")
				f.setWords("/", words+" trash=off")
				sim.Sleep(30 * time.Second)
				f.pause("backup")
				f.steer("resume", "heal")
				f.steer("resume", "balance")
				f.await("the data", func() bool { return status(f.Cluster).Buckets[0].StoredBytes == 300_000 })
				f.awaitCover(0, 2, 0, "[/] []")
				f.steer("resume", "backup")
				f.awaitCover(2, 0, 0, "[/] []")
				f.disaster()
			})
		})
	}
}

// current reports whether status says that all changes have arrived.
func (f *farColony) current() bool {
	s := status(f.Cluster).OffSite
	return s.Counted && !s.Behind
}

func TestCurrentBucketDoesNotHideAFarZoneThatIsBehind(t *testing.T) {
	withFar(t, ids(1), ids(2), func(f *farColony) {
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.setWords("/", "far=osaka")
		f.await("all changes", f.current)
		f.pause("far")
		f.must(f.at().Put(f.TB.Context(), "small", []byte("a setting")))
		f.setWords("/", "bucket=cold")
		sim.Sleep(time.Minute)
		if s := status(f.Cluster).OffSite; !s.Behind {
			f.TB.Errorf("%+v", s)
		}
		f.steer("resume", "far")
		f.await("the small file", f.current)
	})
}

// The sizes do not show a change that is only in the metadata.
func TestStatusSaysThatSmallFilesHaveNotArrived(t *testing.T) {
	withCover(t, func(f *farColony, _ string) {
		f.await("all changes", f.current)
		f.pause("far", "backup")
		f.must(f.at().Put(f.TB.Context(), "small", []byte("a setting")))
		if f.current() {
			f.TB.Errorf("%+v", status(f.Cluster).OffSite)
		}
		f.steer("resume", "far")
		f.steer("resume", "backup")
		f.await("the small file", f.current)
		source := f.source()
		f.PowerOff(f.near...)
		h := f.restore(source)
		h.Volume()
		got, err := sim.Files{Host: h}.Get(f.TB.Context(), "small")
		if string(got) != "a setting" {
			f.TB.Errorf("after the restore: %q, %v", got, err)
		}
	})
}

func TestDrillDoesNotPassAStuckCopy(t *testing.T) {
	withCover(t, func(f *farColony, _ string) {
		f.pause("far", "backup")
		f.must(f.write("new"))
		f.verify("ok", "ok")
		f.Stop(1)
		sim.Sleep(11 * time.Minute)
		f.Start(1)
		sim.Sleep(5 * time.Second)
		if r := f.verify("ok", "unchecked"); r.State == api.VerifyOK || !strings.Contains(r.Sources[1].Problem, "stuck") {
			f.TB.Errorf("%+v", r)
		}
		if o := status(f.Cluster).OffSite; o.CoveredBytes > 450_000 {
			f.TB.Errorf("a new leader says %+v", o)
		}
		f.steer("resume", "far")
		f.steer("resume", "backup")
		f.awaitCover(4, 0, 0, "[/] []")
		f.verify("ok", "ok")
	})
}

func TestBucketThatWasMadeAgainIsNotCovered(t *testing.T) {
	withCover(t, func(f *farColony, words string) {
		sim.Sleep(10 * time.Second) // the day's audit is over
		for _, key := range f.s3.Keys("") {
			f.s3.Delete(key)
		}
		lost := time.Now()
		f.pause("offsite")
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		for range 10 {
			if o := status(f.Cluster).OffSite; o.CoveredBytes > 0 || f.lag().LagSeconds != nil || f.lag().PastPoints > 0 {
				f.TB.Fatalf("before the audit: %+v, %+v", o, f.lag())
			}
			sim.Sleep(2 * time.Second)
		}
		f.steer("resume", "offsite")
		f.must(f.write("new"))
		if strings.Contains(words, "pinned") { // the old files were nowhere else
			f.awaitCover(1, 3, 0, "[/] []")
		} else {
			f.awaitCover(4, 0, 0, "[/] []")
		}
		sim.Sleep(time.Minute) // a missing label is asked for twice
		if s := f.lag(); s.PastPoints > 0 && s.PastFrom.Before(lost) {
			f.TB.Errorf("the past is still said to be there: %+v", s)
		}
		f.disaster()
	})
}

// The other copy of the colony may have deleted what this one needs.
func TestBucketThatWasTakenBackIsAudited(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.pause("scrub") // it might find the loss by chance
		f.start("d", "")
		f.must(f.write("d/f"))
		f.awaitCurrent()
		sim.Sleep(70 * time.Second) // the day's audit is over

		var marker map[string]any
		raw, _ := f.s3.Get("c/honeyant.json")
		f.must(json.Unmarshal(raw, &marker))
		marker["owner"] = "another copy"
		raw, err := json.Marshal(marker)
		f.must(err)
		f.s3.Put("c/honeyant.json", raw)
		for _, key := range append(f.objects(), f.s3.Keys("c/packs/")...) {
			f.s3.Delete(key)
		}

		f.must(f.Leader().Command("store.add", coldBucket, nil))
		sim.Sleep(30 * time.Second)
		f.awaitCover(1, 0, 0, "[/d] [{/ it has no far= or bucket=}]")
		f.disaster()
	})
}

package sim_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/retention"
	"github.com/honeyant/honeyant/test/sim"
)

// version is a kept point, and the files that it has.
type version struct {
	at    time.Time
	files map[string][]byte
}

// keepVersion gives a file new bytes, in an object of its own, and keeps a point of that.
func (f *farColony) keepVersion(name string) version {
	f.TB.Helper()
	f.must(f.write(name))
	f.awaitCurrent()
	return version{f.awaitKept(f.backUpNow), maps.Clone(f.files)}
}

func (f *farColony) past() (s retention.Status) {
	f.TB.Helper()
	f.must(f.Leader().Command("backup.past", nil, &s))
	return s
}

// restores checks that a point brings its files back. It ends the colony.
func (f *farColony) restores(v version) {
	f.TB.Helper()
	source := f.source()
	source.At = v.at
	f.PowerOff(f.near...)
	h, report := f.restoreWithReport(source)
	if report.Lost+report.Unchecked > 0 {
		f.TB.Errorf("the point of %v: %+v", v.at, report)
	}
	f.files = v.files
	f.await("a replaced copy is found", func() bool {
		for name := range v.files {
			if _, err := (sim.Files{Host: h}).Get(f.TB.Context(), name); err != nil {
				return false
			}
		}
		return true
	})
	f.readAll(h)
}

// withOldObject runs a test on three kept points. Only the oldest has the object key.
func withOldObject(t *testing.T, test func(f *farColony, key string, whole version)) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.must(f.policy("d", "trash=off"))
		f.must(f.write("d/f"))
		f.setWords("d", "far=cold")
		f.awaitCurrent()
		key := f.objectOf("d/f")
		whole := f.keepVersion("d/f")
		f.keepVersion("d/f")
		f.await("the old versions leave the machine", func() bool { return status(f.Cluster).Chunks.Dead == 0 })
		test(f, key, whole)
	})
}

// expectReach checks all that is said of a past that has lost its oldest points.
func (f *farColony) expectReach(whole version) {
	f.TB.Helper()
	all, past := status(f.Cluster), f.past()
	if s := all.Far[0]; !s.PastFrom.Equal(whole.at) || s.PastPoints != 2 || s.PastDamaged == 0 || all.Health == "ok" || !says(all, "lost data of its past") {
		f.TB.Errorf("want a reach until %v: %+v, %q", whole.at, s, all.Summary)
	}
	if len(past.Points) != 2 || !past.Points[1].Made.Equal(whole.at) || len(past.Partial) == 0 || past.Partial[0].Flaw != "damaged" {
		f.TB.Errorf("%+v", past)
	}
}

func TestALostObjectShortensTheStatedPast(t *testing.T) {
	for name, notice := range map[string]func(*farColony){
		"new leader": func(f *farColony) {
			f.PowerOff(1)
			f.Start(1)
			f.awaitFinding("lost data of its past")
		},
		"fsck": func(f *farColony) {
			var r api.FsckReport
			f.must(f.Leader().Command("fsck", nil, &r))
			if r.OK || !strings.Contains(strings.Join(r.Faults, ""), "older recovery points") {
				f.TB.Errorf("%+v", r)
			}
		},
		"drill": func(f *farColony) { f.verify("ok", "failed") },
	} {
		t.Run(name, func(t *testing.T) {
			withOldObject(t, func(f *farColony, key string, whole version) {
				data, _ := f.s3.Get(key)
				f.s3.Delete(key)
				notice(f)
				if name == "new leader" { // it has kept a point of its own
					if s := f.lag(); !s.PastFrom.Equal(whole.at) {
						t.Errorf("%+v", s)
					}
					f.restores(whole)
					return
				}
				f.expectReach(whole)
				var r api.FsckReport
				f.must(f.Leader().Command("fsck", nil, &r))
				if r.Bad() || r.PastDamaged != f.lag().PastDamaged {
					t.Errorf("with known damage: %+v", r)
				}
				f.s3.Put(key, data) // as by the provider
				fsck(f.Cluster)
				if s := f.lag(); s.PastDamaged != 0 || !s.PastFrom.Before(whole.at) {
					t.Errorf("with the object back: %+v", s)
				}
			})
		})
	}
}

func TestAnEmptiedBucketIsCalledSo(t *testing.T) {
	withLockedPast(t, buckettest.Provider{}, func(f *farColony, _ time.Time, _ map[string][]byte) {
		f.hide("")
		f.must(f.Leader().Command("fsck", nil, nil))
		s := status(f.Cluster)
		for _, want := range []string{"was emptied", "help break-in", "backup find --from s3://", "go on: honeyant store add s3://"} {
			if !s.Far[0].Emptied || !says(s, want) || says(s, "goes on by itself") {
				t.Errorf("want %q: %+v, %q", want, s.Far, s.Summary)
			}
		}
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.await("the copy goes on", func() bool { return !f.lag().Emptied && f.lag().LagSeconds != nil })
	})
}

func TestTheDailyAuditFindsALostPast(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates a day")
	}
	withOldObject(t, func(f *farColony, key string, whole version) {
		f.pause("drill", "scrub")
		f.s3.Delete(key)
		sim.Sleep(retention.Day + 2*time.Minute)
		if s := f.lag(); s.PastFrom.Before(whole.at) || s.PastDamaged == 0 || time.Since(s.PastChecked) > time.Hour {
			t.Errorf("%+v", s)
		}
	})
}

// A listing shows nothing of it, and must not clear the mark.
func TestADrillReadsTheOldestPoint(t *testing.T) {
	withOldObject(t, func(f *farColony, key string, whole version) {
		if r := f.verify("ok", "ok").Sources[1]; r.PastChunksRead != 1 || !r.PastMade.Equal(f.lag().PastFrom) {
			t.Errorf("%+v", r)
		}
		f.flipObject(key)
		f.verify("ok", "failed")
		fsck(f.Cluster)
		f.expectReach(whole)
		if r := f.verify("ok", "ok").Sources[1]; !r.PastMade.Equal(whole.at) || r.PastDamaged == 0 {
			t.Errorf("%+v", r)
		}
		f.restores(whole)
	})
}

func TestAZoneThatLosesItsPastSaysSo(t *testing.T) {
	withFar(t, ids(1), ids(2), func(f *farColony) {
		f.start("d", "trash=off")
		old := f.keepVersion("d/f")
		f.keepVersion("d/f")
		f.await("the old version leaves the machine", func() bool { return f.used(f.near) < 2*150_000 })
		now := f.files
		f.files = old.files
		f.flipOnDisk(2, "d/f")
		f.files = now
		f.must(f.Leader().Command("backup.verify", api.VerifyRequest{All: true}, nil))
		if past := f.past(); len(past.Partial) != 1 || !past.Partial[0].Made.Equal(old.at) {
			t.Errorf("%+v", past)
		}
	})
}

// The files of a lost pack, and a part of the metadata, are still on the machine.
func TestThePastIsRepairedFromTheNearCopies(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.start("d", "trash=off")
		f.steer("pause", "far")
		mustAll(f.Cluster, f.write("d/a"), f.write("d/b"))
		f.steer("resume", "far")
		old := f.keepVersion("d/c")
		lost := append(f.objects(), f.s3.Keys("c/packs/")...)
		backups := f.s3.Keys("c/backups/")
		for _, key := range append(lost, backups[len(backups)-2]) { // the last is the label
			f.s3.Delete(key)
		}
		f.must(f.Leader().Command("fsck", nil, nil))
		f.overwriteAll()
		f.backUpNow()
		sim.Sleep(3 * time.Minute)
		fsck(f.Cluster)
		if past := f.past(); len(past.Partial) > 0 || len(lost) == 0 {
			t.Errorf("%+v", past)
		}
		f.restores(old)
	})
}

func (f *farColony) overwriteAll() {
	for name := range f.files {
		f.must(f.write(name))
	}
	f.awaitCurrent()
}

// A restore of that time would not see a new copy.
func TestThePastOfALockedBucketIsNotCalledRepaired(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.start("d", "trash=off")
		old := f.keepVersion("d/f")
		f.must(f.s3.Client("").Delete(f.TB.Context(), f.objectOf("d/f")))
		f.must(f.Leader().Command("fsck", nil, nil))
		if past := f.past(); len(past.Partial) != 1 || !past.Partial[0].Made.Equal(old.at) {
			t.Errorf("%+v", past)
		}
	})
}

func TestAnIdleColonyNoticesAWipedBucket(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.pause("scrub", "backup")
		f.start("d", "")
		f.keepVersion("d/f")
		sim.Sleep(70 * time.Second)
		for _, key := range f.s3.Keys("") {
			f.s3.Delete(key)
		}
		sim.Sleep(5 * time.Minute)
		if s := status(f.Cluster); s.Health == "ok" || s.OffSite.CoveredBytes > 0 || s.Far[0].PastPoints > 0 || len(f.past().Points) > 0 {
			t.Errorf("%q, %+v, %+v, %+v", s.Summary, s.OffSite, s.Far, f.past())
		}
	})
}

package sim_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/retention"
	"github.com/honeyant/honeyant/test/sim"
)

func (b *bucketColony) keepDays(days int) {
	b.TB.Helper()
	b.must(b.Leader().Command("backup.keep", retention.Request{Days: days}, nil))
}

// awaitKept waits for a kept point of the present state, and returns its time.
func (f *farColony) awaitKept(cause func()) time.Time {
	f.TB.Helper()
	began := time.Now()
	sim.Sleep(time.Second)
	cause()
	var s retention.Status
	f.await("a point is kept", func() bool {
		f.must(f.Leader().Command("backup.past", nil, &s))
		return len(s.Points) > 0 && s.Points[0].Made.After(began)
	})
	return s.Points[0].Made
}

func (f *farColony) backUpNow() {
	f.must(f.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
}

// overwrite gives three files new contents, and returns them.
func (f *farColony) overwrite() map[string][]byte {
	for i := range 3 {
		f.must(f.write(fmt.Sprint("d/", i)))
	}
	f.awaitCurrent()
	return maps.Clone(f.files)
}

// awaitVersions makes recovery points until the far place has so many versions of those files.
func (f *farColony) awaitVersions(n int) {
	f.TB.Helper()
	f.await(fmt.Sprint(n, " versions are far"), func() bool {
		f.must(f.at().Put(f.TB.Context(), "d/tick", nil))
		sim.Sleep(2 * farEvery)
		return f.farChunks() == 3*n && status(f.Cluster).Chunks.Dead == 0
	})
}

func TestFarCopyRestoresAnEarlierTime(t *testing.T) {
	inBothPlaces(t, ids(1), func(f *farColony) {
		f.start("d", "trash=off")
		first := f.lag().PastFrom
		good := f.overwrite()
		f.awaitKept(func() { sim.Sleep(9 * time.Minute) })
		f.overwrite() // no point keeps this version
		source := f.source()
		source.At = time.Now()
		f.overwrite()
		f.awaitVersions(2)
		f.awaitKept(func() {
			f.PowerOff(1)
			f.Start(1)
		})
		f.awaitVersions(2)
		fsck(f.Cluster)
		if s := f.lag(); first.IsZero() || !s.PastFrom.Equal(first) || s.PastPoints != 3 {
			f.TB.Errorf("%+v, want three points from %v on", s, first)
		}

		f.PowerOff(1)
		f.files = good
		f.readAll(f.restore(source))
	})
}

// The command waits for a minute only, and the next round may be further off.
func TestBackupNowDoesNotWaitForTheNextRound(t *testing.T) {
	s3 := buckettest.New()
	sim.Run(t, sim.Options{Nodes: 1, Buckets: s3}, func(c *sim.Cluster) {
		f := &farColony{&bucketColony{c, s3, map[string][]byte{}}, "cold", ids(1), nil}
		f.must(c.Leader().Command("store.add", coldBucket, nil))
		f.start("d", "")
		for range 2 { // the second comes just after a round
			began := time.Now()
			f.awaitKept(f.backUpNow)
			if took := time.Since(began); took > 20*time.Second {
				t.Errorf("the point was kept after %v", took)
			}
		}
	})
}

// Who restores the newest point first, and finds it damaged, can still go further back.
func TestThePastOutlivesARestore(t *testing.T) {
	inBothPlaces(t, ids(1), func(f *farColony) {
		f.start("d", "trash=off")
		good, source := f.overwrite(), f.source()
		source.At = f.awaitKept(f.backUpNow)
		f.overwrite()
		h := f.destroyNear()
		f.readAll(h)
		f.backUpNow()
		f.awaitVersions(2)

		early := source
		early.At = source.At.Add(-time.Hour)
		f.Stop(2)
		_, err := buckets.Recover(f.TB.Context(), early)
		if f.place != "cold" {
			_, err = h.RestoreAt(early.At)
			f.Start(2)
		}
		if err == nil || !strings.Contains(err.Error(), "the oldest is of 2") {
			f.TB.Errorf("a time before the first point: %v", err)
		}
		f.files = good
		f.readAll(f.restore(source))
	})
}

// The catalog in a point does not know that point, nor the later ones that share its data.
func TestALaterPointOutlivesTheRestoreOfAnEarlierOne(t *testing.T) {
	inBothPlaces(t, ids(1), func(f *farColony) {
		f.start("d", "trash=off")
		f.overwrite()
		early, late := f.source(), f.source()
		early.At = f.awaitKept(f.backUpNow)
		f.must(f.write("d/late"))
		f.awaitCurrent() // the newest point, which is not kept
		late.At = time.Now()
		backups := f.s3.Keys("c/backups/")
		f.PowerOff(1)
		f.restore(early)
		f.must(f.at().Remove(f.TB.Context(), "d/0"))
		for range 2 {
			f.backUpNow()
			sim.Sleep(80 * time.Second)
		}
		for _, key := range backups {
			if len(f.s3.Keys(key)) == 0 {
				f.TB.Errorf("%s is gone", key)
			}
		}
		if f.place == "cold" {
			f.Stop(2)
		}
		f.readAll(f.restore(late))
	})
}

// A far place may be ahead of what was restored, and its newest point shares data with that.
func TestARestoreSparesTheOtherFarPlaces(t *testing.T) {
	for _, from := range []string{"bucket", "backup"} {
		t.Run(from, func(t *testing.T) {
			withFar(t, ids(1), ids(2), func(f *farColony) {
				f.must(f.Leader().Command("store.add", coldBucket, nil))
				f.start("d", "trash=off")
				f.must(f.policy("e", "far=cold"))
				awaitBoth := func() {
					f.await("both places are current", func() bool {
						all := status(f.Cluster).Far
						return len(all) == 2 && !slices.ContainsFunc(all, func(s api.FarStatus) bool { return s.LagSeconds == nil || *s.LagSeconds > 0 })
					})
				}
				awaitBoth()
				f.must(f.write("d/shared"))
				awaitBoth()
				if from == "backup" {
					f.backUpNow()
				}
				source, image := f.source(), f.Host(1).Image()
				f.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Deny: true} })
				f.must(f.write("d/late"))
				f.awaitCurrent()
				late := buckets.Source{At: time.Now()}
				f.PowerOff(1, 2)
				f.connect()

				if from == "bucket" {
					f.must(f.Host(1).RestoreFromBucket(source))
				} else {
					f.Host(1).PutBack(image, true)
					_, err := f.Host(1).Restore()
					f.must(err)
				}
				f.Start(1)
				f.Start(2)
				sim.Sleep(10 * time.Second)
				_ = f.TryStop(2) // a former voter exits once after a restore
				f.Start(2)
				f.await("status tells of the zone", func() bool { return says(status(f.Cluster), "keeps all data from before") })
				f.must(f.at().Remove(f.TB.Context(), "d/shared"))
				for range 2 {
					f.backUpNow()
					sim.Sleep(80 * time.Second)
				}
				f.PowerOff(1)
				f.readAll(f.restore(late))
			})
		})
	}
}

func TestAShorterPastFreesTheFarPlace(t *testing.T) {
	inBothPlaces(t, ids(1), func(f *farColony) {
		f.start("d", "trash=off")
		f.overwrite()
		f.awaitKept(f.backUpNow)
		f.overwrite()
		f.awaitVersions(2)
		if err := f.Leader().Command("backup.keep", retention.Request{Days: retention.Max + 1}, nil); !errors.Is(err, honeyant.Invalid) {
			f.TB.Error(err)
		}
		f.keepDays(0)
		f.awaitVersions(1)
		if s, left := f.lag(), f.s3.Keys("c/backups/"); s.PastPoints != 0 || len(left) > 4 {
			f.TB.Errorf("%+v, %v", s, left)
		}
		f.awaitCurrent()
		fsck(f.Cluster)
		f.readAll(f.destroyNear())
	})
}

func TestThePastEndsWithAge(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates two days")
	}
	withFar(t, ids(1), nil, func(f *farColony) {
		f.start("d", "trash=off")
		f.keepDays(1)
		f.overwrite()
		f.awaitKept(f.backUpNow)
		good, source := f.overwrite(), f.source()
		f.awaitKept(f.backUpNow)
		sim.Sleep(50 * time.Hour)
		f.awaitVersions(1)
		f.overwrite()
		f.awaitVersions(2)
		f.PowerOff(1)
		f.files, source.At = good, time.Now().Add(-retention.Day)
		f.readAll(f.restore(source))
	})
}

// The past fills a far zone. The copy goes on, and the oldest point stays.
func TestAFullZoneGivesUpPoints(t *testing.T) {
	tune := func(c *config.Config) {
		c.FarEvery = farEvery
		if c.Name == "n2" {
			c.Zone = "Osaka"
		}
	}
	sim.Run(t, sim.Options{Nodes: 2, Capacity: 96 << 20, Tune: tune}, func(c *sim.Cluster) {
		f := &farColony{&bucketColony{c, nil, map[string][]byte{}}, "osaka", ids(1), ids(2)}
		f.start("d", "trash=off")
		first := f.lag().PastFrom
		for range 9 {
			f.files["d/f"] = randomBytes(12 << 20)
			f.must(f.at().Put(f.TB.Context(), "d/f", f.files["d/f"]))
			f.awaitKept(f.backUpNow)
			sim.Sleep(time.Minute)
		}
		if s := f.lag(); !s.PastFrom.Equal(first) || s.PastPoints < 3 {
			t.Errorf("%+v", s)
		}
		f.PowerOff(1)
		f.readAll(f.restore(buckets.Source{}))
	})
}

func TestAFailedDrillEndsTheCover(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.start("d", "")
		f.must(f.write("d/f"))
		f.awaitKept(f.backUpNow)
		sim.Sleep(10 * time.Second) // the first audit is over
		f.steer("pause", "far")
		f.steer("pause", "scrub")
		for _, key := range append(f.objects(), f.s3.Keys("c/packs/")...) {
			f.s3.Delete(key)
		}
		f.awaitCover(1, 0, 0, "[/d] [{/ it has no far= or bucket=}]")
		f.verify("ok", "failed /d/f")
		f.awaitCover(0, 1, 0, "[/d] [{/ it has no far= or bucket=}]")
	})
}

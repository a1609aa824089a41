package sim_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// awaitGap waits for an incomplete point of the present state that names what it lacks.
func (f *farColony) awaitGap(lacks string) (s api.FarStatus) {
	f.TB.Helper()
	began := time.Now()
	defer func() {
		if f.TB.Failed() {
			f.TB.Logf("%+v", s)
		}
	}()
	f.await("a point that lacks "+lacks, func() bool {
		s = f.lag()
		return strings.Contains(s.Lacks, lacks) && s.IncompleteAt.After(began)
	})
	if all := status(f.Cluster); all.Health == "ok" || !says(all, "is incomplete") || !all.OffSite.Behind && all.OffSite.Counted {
		f.TB.Errorf("status hides it: %q, %+v", all.Summary, all.OffSite)
	}
	return s
}

// restoreWithReport is restore, for a test that looks at what it has said.
func (f *farColony) restoreWithReport(source buckets.Source) (*sim.Host, *api.RestoreReport) {
	f.TB.Helper()
	if f.place == "cold" {
		return f.RebuildWithReport(source)
	}
	h := f.Host(f.far[0])
	f.Stop(h.ID)
	h.LoseMetadata()
	done, err := h.RestoreAt(source.At)
	f.must(err)
	f.Start(h.ID)
	f.awaitFinding("Only far machines are up")
	return h, done.Report
}

// spoil gives a file a new version whose only copy is damaged before it can reach the far place.
func (f *farColony) spoil(name string) {
	f.TB.Helper()
	f.steer("pause", "far")
	sim.Sleep(2 * time.Second)
	f.must(f.write(name))
	f.flipOnDisk(1, name)
	delete(f.files, name)
	f.steer("resume", "far")
}

// expectIncompleteListed checks that `backup find` marks just the points after the complete one.
func expectIncompleteListed(f *farColony, source buckets.Source, complete time.Time) {
	f.TB.Helper()
	r, err := buckets.Scan(f.TB.Context(), source)
	f.must(err)
	defer r.Close()
	found := daemon.VerifyBackups(r.Backups)
	for _, b := range found {
		if len(found) < 2 || b.Incomplete != b.Made.After(complete) {
			f.TB.Fatalf("the complete point is of %v: %+v", complete, found)
		}
	}
}

// The last complete point is not one of those that are kept anyway, and there is no past at all.
func TestAnUnreadableFileStopsNoPoint(t *testing.T) {
	inBothPlaces(t, ids(1), func(f *farColony) {
		t := f.TB.(*testing.T)
		f.start("d", "trash=off")
		f.keepDays(0)
		before := f.overwrite()
		f.spoil("d/0")
		f.awaitGap("/d/0")
		f.must(f.write("d/1"))
		f.awaitGap("/d/0")
		f.PowerOff(1)
		f.Start(1)
		f.backUpNow()
		sim.Sleep(80 * time.Second) // what no point needs is deleted
		f.must(f.write("d/new"))
		s := f.awaitGap("/d/0")
		if s.LagSeconds == nil || *s.LagSeconds < 80 || s.PastPoints != 1 || s.Problem != "" {
			t.Fatalf("%+v", s)
		}

		source := f.source()
		f.PowerOff(1)
		if f.place == "cold" {
			expectIncompleteListed(f, source, s.PastFrom)
		}
		h, report := f.restoreWithReport(source)
		lacks(t, report, 0, "/d/0")
		if told := fmt.Sprint(report.Again); !strings.Contains(told, "--at "+s.PastFrom.Format(time.RFC3339)) {
			t.Errorf("the restore does not name the complete point: %s", told)
		}
		f.readAll(h)
		if f.place == "cold" {
			f.Stop(2) // the machine that was just restored
		}
		f.files, source.At = before, s.AsOf
		h, report = f.restoreWithReport(source)
		lacks(t, report, 0)
		f.readAll(h)
	})
}

// The label of the complete point arrives just before the incomplete point.
func TestTheLastCompletePointOfALockedBucket(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.start("d", "trash=off")
		f.keepDays(0)
		f.s3.Inject(nil)
		before := f.overwrite()
		f.spoil("d/0")
		f.awaitGap("/d/0")
		complete, source := f.keptPoints()[0], f.source()
		f.PowerOff(1)
		if !complete.Redated.IsZero() {
			t.Errorf("it needs --trust-until: %+v", complete)
		}
		f.expectSelects(source, complete.Selector, complete.Number, time.Time{})

		source.At, source.Credentials = time.Now(), buckettest.Reader
		_, report := f.restoreWithReport(source)
		if told := fmt.Sprint(report.Again); !strings.Contains(told, "incomplete") || !strings.Contains(told, "Object Lock") {
			t.Errorf("the restore does not lead to the complete point: %s", told)
		}
		f.Stop(2) // the machine that was just restored
		f.files, source.At = before, complete.At
		h, report := f.restoreWithReport(source)
		lacks(t, report, 0)
		f.readAll(h)
	})
}

func TestGivingAFileUpEndsTheGap(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.start("d", "trash=off")
		f.keepDays(0)
		f.overwrite()
		f.spoil("d/0")
		f.awaitGap("/d/0")
		if r := f.verified(f.startVerify(false)); r.Sources[1].State == api.VerifyOK {
			t.Errorf("the drill passes: %+v", r)
		}
		var report api.FsckReport
		f.must(f.Leader().Command("fsck", nil, &report))
		f.must(f.Leader().Command("fsck.giveup", api.LostRequest{Chunks: report.LostChunks}, nil))
		f.awaitCurrent()
		f.await("the complete point goes", func() bool { return f.lag().PastPoints == 0 })
		f.readAll(f.destroyNear())
	})
}

// The machines with the only copies of a file, and with the sync log of another one, die.
func TestDeadMachinesStopNoPoint(t *testing.T) {
	withFar(t, ids(1, 2, 3, 4, 5), nil, func(f *farColony) {
		f.start("/", "")
		victims := slices.DeleteFunc(slices.Clone(f.near), func(id honeyant.NodeID) bool { return status(f.Cluster).Nodes[id-1].Voter })
		only := fmt.Sprintf("placement=pinned:s%d,s%d", uint32(victims[0]), uint32(victims[1]))
		d := newDatabase(f.Cluster, victims[0])
		f.setWords("db", only)
		f.must(f.policy("cache", only))
		f.awaitCurrent()
		f.steer("pause", "far")
		f.must(f.write("cache/thumbnail"))
		d.fillLog()
		f.PowerOff(victims...)
		f.await("a file is written", func() bool { return f.write("thesis") == nil })
		f.steer("resume", "far")
		if s := f.awaitGap("/cache/thumbnail"); !strings.Contains(s.Lacks, "writes to /"+databasePath) {
			t.Errorf("the log is not named: %+v", s)
		}
		if o := status(f.Cluster).OffSite; o.CoveredBytes < 150_000 || o.PendingBytes < 150_000 {
			t.Errorf("%+v", o)
		}
		f.Start(victims[0])
		f.Start(victims[1])
		f.awaitCurrent()
		if s := f.lag(); s.Lacks != "" {
			t.Errorf("%+v", s)
		}
		f.readAll(f.destroyNear())
	})
}

func TestAMovingDirectoryStopsNoPoint(t *testing.T) {
	withFar(t, ids(1, 2, 3), nil, func(f *farColony) {
		ctx, stop := context.WithCancel(f.TB.Context())
		f.start("www", "")
		f.must(f.policy("tmp", "trash=off"))
		at := sim.Files{Host: f.Leader(), Unsynced: true}
		f.must(at.Mkdir(ctx, "tmp/d"))
		for i := range 800 { // a policy takes several commits to reach them
			f.must(at.Create(ctx, fmt.Sprint("tmp/d/", i), nil))
		}
		f.must(at.Sync(ctx))
		f.awaitCurrent()
		for _, id := range f.near {
			f.World.Delay(f.Leader().ID, id, 200*time.Millisecond)
		}
		var mover sync.WaitGroup
		mover.Go(func() {
			for at := (sim.Files{Host: at.Host}); ctx.Err() == nil; {
				_ = at.Rename(ctx, "tmp/d", "www/d", false)
				_ = at.Rename(ctx, "www/d", "tmp/d", false)
			}
		})
		defer mover.Wait()
		defer stop()
		sim.Sleep(time.Second)
		f.must(f.write("www/thesis"))
		f.awaitGap("/d, where a policy")
		source := f.source()
		stop()
		mover.Wait()
		f.PowerOff(f.near...)
		h, report := f.restoreWithReport(source)
		if !strings.Contains(fmt.Sprint(report.Again), "incomplete") {
			t.Errorf("%+v", report)
		}
		f.readAll(h)
	})
}

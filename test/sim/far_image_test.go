package sim_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/test/sim"
)

const zoneOvertaken = "has a recovery point that this colony has not made"

// withOldNearImage runs a test on a near machine that was put back to before the file d/new.
func withOldNearImage(t *testing.T, test func(f *farColony, newer version)) {
	withFar(t, ids(1), ids(2), func(f *farColony) {
		f.start("d", "trash=off")
		f.keepVersion("d/old")
		f.Stop(1)
		image := f.Host(1).Image()
		f.Start(1)
		newer := f.keepVersion("d/new")
		f.PowerOff(1)
		delete(f.files, "d/new")
		sim.Sleep(2 * time.Second)
		f.Host(1).PutBack(image, true)
		test(f, newer)
	})
}

// Its own backups pass the zone's numbers while the zone is away.
func TestOldImageChangesNothingInAFarZone(t *testing.T) {
	withOldNearImage(t, func(f *farColony, newer version) {
		f.disconnect()
		f.Start(1)
		for range 12 {
			f.await("a backup", func() bool { return f.Leader().Command("backup.make", nil, nil) == nil })
		}
		f.connect()
		f.awaitFinding(zoneOvertaken)
		held := f.Host(2).Disk.Chunks().Used()
		f.keepDays(0)
		f.must(f.write("d/old"))
		f.PowerOff(1)
		f.Start(1)
		f.backUpNow()
		sim.Sleep(2 * time.Minute)
		s := status(f.Cluster)
		if far := s.Far[0]; !far.Overtaken || far.LagSeconds != nil || far.PastPoints > 0 || s.OffSite.CoveredBytes > 0 || f.Host(2).Disk.Chunks().Used() != held {
			t.Errorf("%+v, %+v", far, s.OffSite)
		}
		f.restores(newer)
	})
}

func TestOldImageTakesAFarZoneBack(t *testing.T) {
	withOldNearImage(t, func(f *farColony, _ version) {
		f.Start(1)
		f.awaitFinding(zoneOvertaken)
		f.must(f.write("d/after"))
		f.await("the zone is taken back", func() bool { return f.Leader().Command("fsck.confirm", nil, nil) == nil })
		f.awaitCurrent()
		f.PowerOff(1)
		f.Start(1)
		f.awaitCurrent()
		f.PowerOff(1)
		f.readAll(f.restore(buckets.Source{}))
	})
}

// A zone gets ordinary backups while it is near, with numbers above those of its last point.
func TestAZoneThatIsFarAgainIsNotOvertaken(t *testing.T) {
	withFar(t, ids(1), ids(2), func(f *farColony) {
		f.start("d", "")
		f.keepVersion("d/f")
		f.setWords("d", "far=off")
		sim.Sleep(5 * time.Second)
		f.backUpNow()
		f.setWords("d", "far=osaka")
		f.PowerOff(1)
		f.Start(1)
		f.awaitCurrent()
		fsck(f.Cluster)
	})
}

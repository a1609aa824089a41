package sim_test

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

func (b *bucketColony) packs() []string { return b.s3.Keys("c/packs/") }

// packedChunks counts the members of all packs, dead ones too.
func (b *bucketColony) packedChunks() (count int) {
	for _, key := range b.packs() {
		if stored, ok := b.s3.Get(key); ok {
			count += int(binary.BigEndian.Uint16(stored))
		}
	}
	return count
}

// withPacks runs a test on one machine, whose far bucket keeps no past.
func withPacks(t *testing.T, test func(*farColony)) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.keepDays(0)
		f.start("/", "trash=off")
		test(f)
	})
}

// writeRound writes small files, each a chunk of its own, that one round will find.
func (f *farColony) writeRound(prefix string, files int) {
	f.steer("pause", "far")
	for i := range files {
		name := fmt.Sprint(prefix, i)
		f.files[name] = randomBytes(5000)
		f.must(f.at().Put(f.TB.Context(), name, f.files[name]))
	}
	f.steer("resume", "far")
}

func (f *farColony) removeFiles(prefix string, files int) {
	for i := range files {
		delete(f.files, fmt.Sprint(prefix, i))
		f.must(f.at().Remove(f.TB.Context(), fmt.Sprint(prefix, i)))
	}
}

// awaitPacks makes recovery points until there are so many packs.
func (f *farColony) awaitPacks(want int) {
	f.TB.Helper()
	f.await(fmt.Sprint(want, " packs"), func() bool {
		f.must(f.at().Put(f.TB.Context(), "tick", randomBytes(1)))
		sim.Sleep(30 * time.Second)
		return len(f.packs()) == want
	})
}

// cutPowerAfter cuts the power some time after the next such request for a pack has arrived.
func (f *farColony) cutPowerAfter(method string, delay time.Duration) {
	arrived := make(chan struct{}, 1)
	f.s3.Inject(func(m, key string) buckettest.Fault {
		if m == method && strings.Contains(key, "packs/") && len(arrived) == 0 {
			arrived <- struct{}{}
		}
		return buckettest.Fault{Delay: time.Millisecond}
	})
	select {
	case <-arrived:
	case <-time.After(3 * time.Minute):
		f.TB.Fatalf("no %s of a pack", method)
	}
	time.Sleep(delay)
	f.PowerOff(f.near...)
	f.s3.Inject(nil)
	for _, id := range f.near {
		f.Start(id)
	}
}

// The power fails during the upload, during the check, and while the members are being listed:
// first of new packs, then of one that takes the place of a sparse one.
func TestFarPacksSurvivePowerCuts(t *testing.T) {
	withFar(t, ids(1, 2, 3), nil, func(f *farColony) {
		f.start("/", "trash=off")
		for _, a := range f.near {
			for _, b := range f.near {
				f.World.Delay(a, b, time.Millisecond) // so a commit takes time
			}
		}
		listing := func() time.Duration { return time.Duration(1000+f.Rand.IntN(6000)) * time.Microsecond }
		f.writeRound("a", 3)
		f.cutPowerAfter(http.MethodPut, 0)
		f.cutPowerAfter(http.MethodGet, 0)
		f.awaitCurrent()
		f.writeRound("b", 70)
		f.cutPowerAfter(http.MethodGet, listing())
		f.awaitCurrent()
		f.writeRound("c", 6)
		f.awaitCurrent()
		f.removeFiles("c", 4)
		f.Stop(f.Leader().ID) // the next leader audits
		f.cutPowerAfter(http.MethodPut, listing())
		f.awaitCurrent()
		fsck(f.Cluster)
		f.readAll(f.destroyNear())
	})
}

func TestFarPacksAreMergedAndDeleted(t *testing.T) {
	withPacks(t, func(f *farColony) {
		audit := func() {
			f.Stop(1)
			f.Start(1)
			sim.Sleep(20 * time.Second)
		}
		for round := range 17 {
			f.writeRound(fmt.Sprint(round, "-"), 2)
			f.awaitCurrent()
		}
		f.removeFiles("16-", 2)
		f.removeFiles("15-", 1)
		f.awaitPacks(16)
		f.writeRound("15-", 1)
		audit()
		f.awaitPacks(1)

		merged := f.packs()
		audit()
		if !slices.Equal(f.packs(), merged) {
			t.Errorf("a pack without waste was rewritten: %q", f.packs())
		}
		for round := range 14 {
			f.removeFiles(fmt.Sprint(round, "-"), 2)
		}
		audit()
		f.awaitPacks(1)
		if left, _ := f.s3.Get(f.packs()[0]); len(left) > 16_000 {
			t.Errorf("%d bytes for three files of 5,000", len(left))
		}
		f.readAll(f.destroyNear())
	})
}

func TestFarPackThatIsLost(t *testing.T) {
	withPacks(t, func(f *farColony) {
		f.writeRound("a", 2)
		f.awaitCurrent()
		lost := f.packs()[0]
		f.writeRound("b", 2)
		f.awaitCurrent()
		f.must(f.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
		sim.Sleep(2 * farEvery)
		f.verify("ok", "ok")
		f.s3.Delete(lost)
		other := f.packs()[0]
		f.verify("ok", "failed /a0 /a1")

		f.Stop(1)
		f.Start(1)
		sim.Sleep(30 * time.Second) // for the audit
		f.awaitCurrent()
		fsck(f.Cluster)

		source := f.source()
		f.PowerOff(1)
		stored, _ := f.s3.Get(other)
		f.s3.Put(other, stored[:len(stored)-1000])
		_, report := f.RebuildWithReport(source)
		lacks(t, report, 0, "/b0", "/b1")
	})
}

// The machine dies during the first far copy. The bucket has packs, and a backup from before.
func TestFarPacksAreAdopted(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.writeRound("a", 3)
		f.must(f.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
		f.s3.Inject(func(method, key string) buckettest.Fault {
			return buckettest.Fault{Deny: method == http.MethodPut && strings.Contains(key, "backups/")}
		})
		setPolicy(f.Cluster, "/", "far=cold")
		f.await("a pack", func() bool { return len(f.packs()) > 0 })
		source := f.source()
		f.PowerOff(1)
		f.connect()
		h := f.Rebuild(source)
		sim.Sleep(2 * time.Minute)
		f.readAll(h)
	})
}

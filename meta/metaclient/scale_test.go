package metaclient_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
)

// A new leader evaluates nothing until it has heard of the leases, and deletes nothing until it has
// heard of the open files.
func TestScaleNewLeaderWithOpenFiles(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	sizes := scaletest.Sizes{Unit: "open files", Short: 5000, Full: 5000, Synthesised: "the files, and 100 ms to the leader"}
	scaletest.Flat(t, sizes, func(t *testing.T, size int) (costs scaletest.Costs) {
		synctest.Test(t, func(t *testing.T) {
			c := founded(t)
			s := c.open(c.options())
			open, held := make([]lease.OpenFile, size), make([]lease.ReclaimedFile, size)
			for n := range open {
				open[n] = lease.OpenFile{Volume: 1, Ino: honeyant.Ino(1000 + n)}
				held[n].OpenFile = open[n]
			}
			if err := s.OpenAll(t.Context(), open); err != nil || c.leaders[0].Opens() != size {
				t.Fatalf("the leader knows %d open files: %v", c.leaders[0].Opens(), err)
			}
			c.setCut(func(_ honeyant.NodeID, _ rpc.Method, _ bool) error {
				time.Sleep(roundTrip / 2)
				return nil
			})
			c.stop(0)
			c.lead(1)
			began, next := time.Now(), c.leaders[1]
			s.WatchExclusive(meta.ExclusiveHandler{
				Recall: func(files []lease.OpenFile) { t.Errorf("%d leases are recalled", len(files)) },
				Lost:   func(files []lease.OpenFile) { t.Errorf("%d leases are lost", len(files)) },
				Held:   func() []lease.ReclaimedFile { return held },
			})
			s.Watch(func([]lease.OpenFile) {})
			for ok := false; !ok || !next.OpensKnown(); _, ok = s.ExclusiveEra() {
				if time.Sleep(roundTrip / 10); time.Since(began) > time.Minute {
					t.Fatal("the session does not find the leader")
				}
			}
			if next.Opens() != size || next.Leases().Exclusive != size {
				t.Errorf("the new leader knows %d open files and %d leases", next.Opens(), next.Leases().Exclusive)
			}
			costs = scaletest.Costs{"round trips": float64(time.Since(began)) / float64(roundTrip)}
			c.setCut(nil)
		})
		return costs
	})
}

// A silent session may have more locks than one call can remove. A program that waits for one of
// them must not get an error. From level 7 on, only the wanted one is removed.
func TestTheLastLockOfASilentSession(t *testing.T) {
	lastLockOfASilentSession(t, feature.KeptLocks-1)
	lastLockOfASilentSession(t, feature.KeptLocks)
}

func lastLockOfASilentSession(t *testing.T, level wire.Level) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogClusterAt(t, 1, 1<<30, level)
		silent := c.NewLeased(t, nil)
		lock := &meta.Lock{Volume: 1, Lock: filelock.Lock{Kind: filelock.Flock, Write: true, Owner: 1, End: filelock.MaxEnd}}
		for n := range 8100 {
			lock.Ino = must(t, silent, create(fmt.Sprint(n))).Attr.Ino
			must(t, silent, lock)
		}
		if err := silent.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		other := c.NewLeased(t, nil)
		time.Sleep(5 * time.Second)
		if granted := must(t, other, lock).Granted; granted != (level >= feature.KeptLocks) {
			t.Errorf("at level %d, the first call got the lock: %v", level, granted)
		}
		time.Sleep(time.Second)
		if !must(t, other, lock).Granted {
			t.Error("the lock stays")
		}
	})
}

package sim_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

// noiseFiles stores files that cannot be compressed, each in a chunk of its own.
func noiseFiles(c *sim.Cluster, prefix string, n int) map[string][]byte {
	c.TB.Helper()
	all := map[string][]byte{}
	for i := range n {
		name, data := fmt.Sprint(prefix, i), make([]byte, 300_000)
		var seed [32]byte
		copy(seed[:], name)
		_, _ = rand.NewChaCha8(seed).Read(data) // never fails
		mustAll(c, sim.Files{Host: c.Host(1)}.Put(c.TB.Context(), name, data))
		all[name] = data
	}
	return all
}

func rotAll(c *sim.Cluster, id honeyant.NodeID, files map[string][]byte) (flipped uint64) {
	c.TB.Helper()
	for _, data := range files {
		n, err := c.Host(id).Disk.Rot(data)
		mustAll(c, err)
		flipped += uint64(n)
	}
	if flipped == 0 {
		c.TB.Fatalf("%v has none of the files", id)
	}
	return flipped
}

// scrubAndHeal returns when a new scrub has ended, and no copy is missing that can be made.
func scrubAndHeal(c *sim.Cluster) {
	c.TB.Helper()
	mustAll(c, c.Leader().Command("scrub", nil, nil))
	c.Eventually("the end of the scrub", 5*time.Minute, func() bool {
		sim.Sleep(5 * time.Second) // also lets the new round begin
		var jobs []api.WorkerStatus
		mustAll(c, c.Leader().Command("worker.ls", nil, &jobs))
		ended := slices.ContainsFunc(jobs, func(j api.WorkerStatus) bool { return strings.HasPrefix(j.Progress, "last round ended") })
		return ended && status(c).Heal.Pending <= status(c).Chunks.Lost
	})
}

// endOfAlert returns the message that an alert is over, or "".
func endOfAlert(c *sim.Cluster, key string) string {
	var r alerts.Report
	mustAll(c, c.Leader().Command("alerts.ls", nil, &r))
	for _, m := range r.Told {
		if m.Key == key && m.Event == alerts.Over {
			return m.Title
		}
	}
	return ""
}

func TestRepairedDamageIsToldUntilAScrubFindsNoMore(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		setPolicy(c, "/", "copies=3")
		files := noiseFiles(c, "f", 4)
		c.Eventually("three copies", time.Minute, func() bool { return whole(c) })
		flipped, store := rotAll(c, 3, files), newestStore(c, 3).Store
		told := func(when string) {
			t.Helper()
			s := status(c)
			if !s.HasDamage() || !strings.HasPrefix(s.Headline, "The disk of store "+store) || says(s, "All is well") || s.Health != "ok" {
				t.Fatalf("%s: %s %q", when, s.Headline, s.Summary)
			}
		}
		scrubAndHeal(c)
		awaitSafe(c)
		told("after the repair")
		if r, _ := lostFiles(c); r.Bad() || !slices.Equal(r.DamagedStores, []string{store}) {
			t.Errorf("fsck: %+v", r)
		}

		c.PowerOff(1, 2, 3)
		c.Start(1)
		c.Start(2)
		scrubAndHeal(c) // it cannot read that store
		c.Start(3)
		awaitSafe(c)
		c.Eventually("three copies", time.Minute, func() bool { return whole(c) })
		told("after a power cut, and a scrub without the store")

		scrubAndHeal(c)
		c.Eventually("the end of the alert", 5*time.Minute, func() bool {
			sim.Sleep(10 * time.Second)
			return endOfAlert(c, "damage/"+store) != ""
		})
		if s := status(c); !strings.HasPrefix(s.Headline, "All is well") {
			t.Errorf("after a clean scrub: %q", s.Summary)
		}
		var stores []api.StoreStatus
		mustAll(c, c.Host(2).Command("store.ls", nil, &stores))
		for _, s := range stores {
			if want := map[string]uint64{store: flipped}[s.ID]; s.DamagedCopies != want {
				t.Errorf("%s has %d damaged copies on record, want %d", s.ID, s.DamagedCopies, want)
			}
		}
		same(c, 3, files)
	})
}

func TestAStoreThatRefusesWritesIsUnfit(t *testing.T) {
	for name, fault := range map[string]disk.Fault{
		"no space left on device": {Op: disk.OpCreate, Err: syscall.ENOSPC},
		"disk quota exceeded":     {Op: disk.OpReserve, Err: syscall.EDQUOT},
		"permission denied":       {Op: disk.OpCreate, Err: syscall.EACCES},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				awaitSafe(c)
				sick := c.Leader()
				unfit := func() bool {
					s := status(c)
					one := nodeIn(s, sick.ID)
					return one.Fault == "store-unwritable" && strings.Contains(one.Reason, name) && s.CanLose == 0 && s.Health == "degraded"
				}
				sick.Disk.Chunks().Inject(fault)
				files := noiseFiles(c, "f", 8)
				c.Eventually("an unfit machine", noticed, unfit)
				sim.Sleep(time.Minute)
				if c.Leader() != sick || !unfit() {
					t.Errorf("a minute later %v leads: %q", c.Leader().ID, status(c).Summary)
				}

				c.Kill(sick.ID) // the daemon starts on such a disk, and finds out without a program's write
				cure := sick.Disk.Chunks().Inject(fault)
				c.Start(sick.ID)
				c.Eventually("an unfit machine after its restart", time.Minute, unfit)
				cure()
				awaitSafe(c)
				same(c, sick.ID, files)
			})
		})
	}
}

func TestNobodyGoesOnWorkingIfAllStoresRefuseWrites(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1}, func(c *sim.Cluster) {
		c.Host(1).Disk.Chunks().Inject(disk.Fault{Op: disk.OpWrite, Err: syscall.EDQUOT})
		c.Eventually("the verdict", noticed, func() bool { return strings.Contains(status(c).Headline, "nothing new can be written") })
	})
}

func TestFsckCallsLostOnlyWhatIsReallyGone(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		awaitTrash(c)
		setPolicy(c, "/", "placement=pinned:"+newestStore(c, 3).Store)
		files := noiseFiles(c, "f", 2)
		cure := c.Host(3).Disk.Chunks().Inject(disk.Fault{Op: disk.OpRead, Pattern: "*.seg", Err: syscall.EIO})
		scrubAndHeal(c)
		r, paths := lostFiles(c)
		if len(paths) != 2 || len(r.Unproven) != 1 || !strings.Contains(r.Unproven[0], "read errors") {
			t.Errorf("while reads fail: %+v", r)
		}

		mustAll(c, c.Leader().Command("worker.pause", handlers.WorkerRequest{Name: "heal"}, nil)) // it would read them again too
		sim.Sleep(time.Second)
		cure()
		var page api.LostPage
		mustAll(c, c.Host(2).Command("fsck.giveup", api.LostRequest{Chunks: r.LostChunks}, &page))
		if r, paths := lostFiles(c); r.Bad() || len(paths)+len(page.Files) > 0 {
			t.Errorf("given up after the errors ended: %+v; fsck: %+v", page.Files, r)
		}
		same(c, 2, files)

		rotAll(c, 3, map[string][]byte{"f0": files["f0"]})
		scrubAndHeal(c)
		if r, paths := lostFiles(c); fmt.Sprint(paths) != "[/f0]" || len(r.Unproven) > 0 {
			t.Errorf("with wrong bytes: %+v", r)
		}
		c.PowerOff(3)
		sim.Sleep(noticed)
		if r, _ := lostFiles(c); len(r.Unproven) != 1 || !strings.Contains(r.Unproven[0], "is down") {
			t.Errorf("while the damaged copy's machine is down: %+v", r)
		}
	})
}

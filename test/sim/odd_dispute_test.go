package sim_test

// Damage spreads through logs and snapshots. Equal replicas that have it from one source must not
// outvote the only sound one, and a dispute must not end or stop the backups by lasting long.

import (
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

const noMajority = "no version has a majority"

// spreadGap starts a leader whose log has lost an entry, and a follower that catches up from that
// log. It returns the sound machine, which is still down.
func spreadGap(c *sim.Cluster, files saved) (sound *sim.Host) {
	damaged := c.Leader()
	lagging := c.Host(damaged.ID%3 + 1)
	c.Stop(lagging.ID)
	files.add(c, damaged.ID, "planted", 1)
	files.add(c, damaged.ID, "later", 3)
	sim.Sleep(5 * time.Second)
	sound = c.Host(lagging.ID%3 + 1)
	c.Kill(sound.ID)
	_ = damaged.Command("fsck.compare", nil, nil) // its log becomes the longest
	_ = c.TryStop(damaged.ID)
	dropEntry(c, damaged)
	c.Start(damaged.ID)
	c.Start(lagging.ID)
	return sound
}

func TestOddLogIsOverruled(t *testing.T) {
	sim.Run(t, sim.Options{Planted: true}, func(c *sim.Cluster) {
		files := saved{}
		sound := spreadGap(c, files)
		c.Start(sound.ID)
		for range 90 {
			sim.Sleep(time.Second)
			for _, h := range c.Hosts() {
				if h.Node().Fault() != nil {
					stops(c, h, time.Minute)
					c.Start(h.ID)
				}
			}
		}
		for _, h := range c.Hosts() {
			if kept := oddCopies(c, h); (kept == 0) != (h == sound) {
				t.Errorf("%v keeps %d odd copies, and %v is sound", h.ID, kept, sound.ID)
			}
		}
		files.areOn(c, c.Hosts()...)
	})
}

// staysDisputed expects that no machine is refilled.
func staysDisputed(c *sim.Cluster) {
	c.TB.Helper()
	sim.Sleep(40 * time.Second)
	for _, h := range c.Hosts() {
		if h.Node() != nil && h.Node().Fault() != nil {
			c.TB.Fatalf("%v has stopped: %v", h.ID, h.Node().Fault())
		}
	}
	awaitFinding(c, "replicas", noMajority)
}

// choose settles a dispute as a person does.
func choose(c *sim.Cluster, chosen *sim.Host) {
	c.TB.Helper()
	for _, h := range c.Hosts() {
		if h.Node() != nil {
			c.Kill(h.ID)
		}
	}
	promoteAndRejoin(c, chosen)
}

// The two have opened an epoch before the sound machine returns, so all positions are equal.
func TestOddLogOutvotesNobody(t *testing.T) {
	sim.Run(t, sim.Options{Planted: true}, func(c *sim.Cluster) {
		sound := spreadGap(c, saved{})
		sim.Sleep(20 * time.Second)
		c.Start(sound.ID)
		staysDisputed(c)
		if c.Leader() != sound {
			t.Errorf("%v leads in the place of %v", c.Leader().ID, sound.ID)
		}
		stopLeaderLast(c)
		startAll(c)
		staysDisputed(c)
		c.Stop(sound.ID)
		staysDisputed(c)
		choose(c, sound)
	})
}

func TestOddCopyHasNoSayAfterARestart(t *testing.T) {
	runPlanted(t, sim.Options{}, func(c *sim.Cluster, _ saved) {
		first := stopLeaderLast(c)
		sound := first.Image()
		dropRecord(c, first)
		c.Promote(first.ID)
		wrong := snapshotOf(c, first.Disk.Files(), snapshotsDir(first), "")
		first.PutBack(sound, false)
		promoteAndRejoin(c, first)
		sim.Sleep(10 * time.Second)
		damaged := stopLeaderLast(c)
		dropRecord(c, damaged)
		putSnapshot(c, damaged, wrong)
		copied := c.Host(damaged.ID%3 + 1)
		mustAll(c, copied.Disk.Files().RemoveAll(config.Layout(copied.Dir()).Raft()))
		mustAll(c, copied.Disk.Files().RemoveAll(config.Layout(copied.Dir()).Meta()))
		startAll(c)
		staysDisputed(c)
		c.Stop(copied.ID)
		c.Start(copied.ID)
		staysDisputed(c)
		choose(c, c.Host(copied.ID%3+1))
	})
}

// The mirror loses its log and gets the leader's snapshot. That the two are equal then proves
// nothing.
func TestDisputeOutlastsASnapshot(t *testing.T) {
	runPlanted(t, sim.Options{Nodes: 2}, func(c *sim.Cluster, _ saved) {
		leader, mirror := stopLeaderLast(c), c.Host(2)
		promoteAndRejoin(c, leader) // it leaves no log before its snapshot
		sim.Sleep(10 * time.Second)
		c.Stop(mirror.ID)
		flipBit(c, mirror)
		c.Start(mirror.ID)
		staysDisputed(c)
		c.Stop(mirror.ID)
		mustAll(c, mirror.Disk.Files().RemoveAll(config.Layout(mirror.Dir()).Raft()))
		c.Start(mirror.ID)
		staysDisputed(c)
		if kept := keptAside(c, mirror, "meta."); kept != 2 {
			t.Errorf("the mirror keeps %d versions, and not the superseded and the disputed one", kept)
		}
		choose(c, leader)
	})
}

func backupNumbers(c *sim.Cluster) (numbers []uint32) {
	var list []api.BackupStatus
	mustAll(c, c.Leader().Command("backup.ls", nil, &list))
	for _, b := range list {
		numbers = append(numbers, b.Number)
	}
	return numbers
}

func TestDisputeThinsOutNewBackups(t *testing.T) {
	runPlanted(t, sim.Options{Nodes: 2}, func(c *sim.Cluster, _ saved) {
		backUp(c, 3)
		before := backupNumbers(c)
		c.Stop(1)
		dropRecord(c, c.Host(1))
		c.Start(1)
		awaitFinding(c, "replicas", noMajority)
		backUp(c, 50)
		after := backupNumbers(c)
		gone := slices.ContainsFunc(before, func(n uint32) bool { return !slices.Contains(after, n) })
		if gone || len(after) > 40 {
			t.Errorf("the backups were %v, and are %v", before, after)
		}
		choose(c, c.Host(2))
	})
}

// No epoch lasts until its leader would count as confirmed.
func TestDoubtOutlastsElections(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		c.Stop(2)
		for i := range 16 {
			c.Stop(1)
			c.Start(1)
			sim.Sleep(4 * time.Minute)
			_, s := c.LeaderStatus()
			warns := slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return f.Key == "replicas" })
			if warns && i < 13 {
				t.Fatalf("a warning after %d epochs", i+1)
			}
		}
		awaitFinding(c, "replicas", "No comparison has confirmed")
	})
}

package sim_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/test/sim"
)

// saved are files that were fsynced.
type saved map[string][]byte

func (s saved) add(c *sim.Cluster, on honeyant.NodeID, prefix string, count int) (inodes []honeyant.Ino) {
	c.TB.Helper()
	files := sim.Files{Host: c.Host(on)}
	for i := range count {
		name := fmt.Sprint(prefix, i)
		s[name] = bytes.Repeat([]byte(name), 4000)
		err := files.Create(c.TB.Context(), name, s[name])
		attr, statErr := files.Stat(c.TB.Context(), name)
		if err := errors.Join(err, statErr); err != nil {
			c.TB.Fatal(err)
		}
		inodes = append(inodes, attr.Ino)
	}
	return inodes
}

func (s saved) areOn(c *sim.Cluster, hosts ...*sim.Host) {
	c.TB.Helper()
	for _, h := range hosts {
		for _, name := range slices.Sorted(maps.Keys(s)) {
			if got, err := (sim.Files{Host: h}).Get(c.TB.Context(), name); err != nil || !bytes.Equal(got, s[name]) {
				c.TB.Fatalf("%s on %v: %d of %d bytes, %v", name, h.ID, len(got), len(s[name]), err)
			}
		}
	}
}

// stops waits until a node gives up by itself, and ends it as the daemon does.
func stops(c *sim.Cluster, h *sim.Host, within time.Duration) error {
	c.TB.Helper()
	n := h.Node()
	select {
	case <-n.Failed():
	case <-time.After(within):
		c.TB.Fatalf("%v goes on", h.ID)
	}
	_ = c.TryStop(h.ID) // it may repeat the fault
	return n.Fault()
}

// advises waits until status on each of the machines has the words.
func advises(c *sim.Cluster, words string, hosts ...*sim.Host) {
	c.TB.Helper()
	for _, h := range hosts {
		c.Eventually(fmt.Sprintf("status on %v says %q", h.ID, words), 20*time.Second, func() bool {
			var s api.Status
			says := func(words string) bool {
				return slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return strings.Contains(f.Do, words) })
			}
			return h.Command("status", nil, &s) == nil && s.Health != "ok" && says(words) && !says("Wait a moment")
		})
	}
}

// aside lists the directories of metadata that a node has moved aside, without their times.
func aside(h *sim.Host) string {
	names, _ := h.Disk.Files().List(h.Dir())
	var list []string
	for _, name := range names {
		if kind, _, ok := strings.Cut(name, "-"); ok {
			list = append(list, kind)
		}
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

// oldestTable is a pattern for flipIn, which otherwise takes the newest file.
const oldestTable = "the oldest *.sst"

func flipIn(c *sim.Cluster, h *sim.Host, dir, pattern string) {
	c.TB.Helper()
	if pattern == oldestTable {
		names, err := h.Disk.Files().List(h.Dir() + "/" + dir)
		if err != nil {
			c.TB.Fatal(err)
		}
		pattern = slices.Min(slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".sst") }))
	}
	kvtest.FlipBit(c.TB, h.Disk.Files(), h.Dir()+"/"+dir, pattern)
}

func removeIn(c *sim.Cluster, h *sim.Host, dir string) {
	c.TB.Helper()
	if err := h.Disk.Files().RemoveAll(h.Dir() + "/" + dir); err != nil {
		c.TB.Fatal(err)
	}
}

// restart gives the state its tables: a stop flushes it.
func restart(c *sim.Cluster, id honeyant.NodeID) {
	c.Stop(id)
	c.Start(id)
	c.Settle()
}

// takeOver follows the advice to promote a machine. It restarts those that stop at the news, as
// systemd does.
func takeOver(c *sim.Cluster, successor honeyant.NodeID) {
	c.TB.Helper()
	_ = c.TryStop(successor) // it had no leader
	c.Promote(successor)
	c.Start(successor)
	for _, h := range c.Hosts() {
		n := h.Node()
		c.Eventually("all have heard of it", 20*time.Second, func() bool { return n.Map().Incarnation == 2 || n.Fault() != nil })
		if sim.Sleep(time.Second); honeyant.KindOf(n.Fault()) == honeyant.Stale {
			_ = c.TryStop(h.ID)
			c.Start(h.ID)
		}
	}
	c.Settle()
}

// Rule 42: the first of two machines never serves from a past that its mirror knows better. Both
// say what to do, and then nothing is lost, also when the roles change back.
func TestFirstMachineLosesItsPast(t *testing.T) {
	for name, lose := range map[string]func(*sim.Cluster, *sim.Host, sim.Image){
		"restored": func(_ *sim.Cluster, h *sim.Host, i sim.Image) { h.PutBack(i, true) },
		"bit in the log": func(c *sim.Cluster, h *sim.Host, _ sim.Image) {
			flipIn(c, h, "raft/log", "*.log")
		},
		"log gone": func(c *sim.Cluster, h *sim.Host, _ sim.Image) { removeIn(c, h, "raft") },
		"all gone": func(_ *sim.Cluster, h *sim.Host, _ sim.Image) { h.LoseMetadata() },
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
				first, files := c.Host(1), saved{}
				files.add(c, 1, "old", 2)
				image := first.Image()
				inodes := files.add(c, 2, "new", 10)
				c.Kill(1)
				lose(c, first, image)
				c.Start(1)
				for range 150 {
					if sim.Sleep(100 * time.Millisecond); first.Node().Leads() {
						t.Fatal("it leads")
					}
				}
				advises(c, "Run on n2: systemctl stop honeyant && honeyant node promote", c.Hosts()...)
				takeOver(c, 2)
				if later := files.add(c, 1, "later", 3); slices.Min(later) <= slices.Max(inodes) {
					t.Errorf("inodes %v after %v", later, inodes)
				}
				files.areOn(c, c.Hosts()...)
				c.Eventually("all copies", 5*time.Minute, func() bool {
					var r api.FsckReport
					return c.Leader().Command("fsck", nil, &r) == nil && r.Missing == 0 && status(c).Health == "ok"
				})
				c.Kill(1, 2)
				c.Promote(1)
				files.areOn(c, c.Start(1))
			})
		})
	}
}

// Rule 42: with the mirror away, the restored machine cannot know. It serves, but uses no number
// again and keeps the chunks that it does not know. It stops when the mirror is back.
func TestFirstMachineIsRestoredWhileTheMirrorIsAway(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		first, files := c.Host(1), saved{}
		files.add(c, 1, "old", 2)
		image := first.Image()
		inodes := files.add(c, 2, "new", 10)
		c.Kill(1, 2)
		first.PutBack(image, false)
		c.Start(1)
		fork := saved{}.add(c, 1, "fork", 10)
		if slices.Min(fork) < slices.Max(inodes)+1<<20 {
			t.Errorf("inodes %v after %v", fork, inodes)
		}
		sim.Sleep(11 * time.Minute) // the mirror is out, its session is dead, and stock was taken
		var r api.FsckReport
		if err := first.Command("fsck", nil, &r); err != nil || r.Unknown > 0 || r.Quarantined > 0 {
			t.Errorf("chunks of the lost part are to go: %+v, %v", r, err)
		}
		c.Start(2)
		if err := stops(c, first, 15*time.Second); !strings.Contains(err.Error(), "each has changes that the other lacks") {
			t.Errorf("it stops with %v", err)
		}
		c.Start(1)
		advises(c, "Choose whose changes to keep", c.Hosts()...)
		takeOver(c, 2)
		files.areOn(c, c.Hosts()...)
		for _, ino := range files.add(c, 2, "later", 3) {
			if slices.Contains(fork, ino) || slices.Contains(inodes, ino) {
				t.Errorf("inode %d comes again", ino)
			}
		}
		if got := aside(first); got != "meta.superseded raft.superseded" {
			t.Errorf("aside: %s", got)
		}
	})
}

// Rule 42: a voter of three repairs each kind of damage by itself, keeps the damaged copy, and then
// is a full voter again.
func TestDamagedVoterIsRefilled(t *testing.T) {
	const both = "meta.damaged raft.damaged"
	for _, d := range []struct {
		name, dir, pattern, aside string // without a pattern, dir is gone
	}{
		{"pointer of the state", "meta", "CURRENT", "meta.damaged"},
		{"state gone", "meta", "", ""},
		{"table of the log", "raft/log", oldestTable, both},
		{"table of the stable values", "raft/log", "*.sst", both},
		{"log gone", "raft", "", both},
	} {
		t.Run(d.name, func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				files := saved{}
				files.add(c, 1, "a", 5)
				h := c.Host(c.Leader().ID%3 + 1)
				c.Stop(h.ID)
				if d.pattern == "" {
					removeIn(c, h, d.dir)
				} else {
					flipIn(c, h, d.dir, d.pattern)
				}
				c.Start(h.ID)
				servesWithOneOther(c, h, files)
				if got := aside(h); got != d.aside {
					t.Errorf("aside: %q", got)
				}
			})
		})
	}
}

// Two voters without metadata do not elect the third, which may lack changes. Status names it.
func TestEmptiedMajorityWaitsForTheOperator(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		files := saved{}
		files.add(c, 1, "a", 3)
		sim.Sleep(time.Second)
		c.Kill(1, 2, 3)
		c.Host(1).LoseMetadata()
		c.Host(2).LoseMetadata()
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		sim.Sleep(15 * time.Second)
		advises(c, "To go on with the metadata of n3", c.Hosts()...)
		takeOver(c, 3)
		files.areOn(c, c.Hosts()...)
	})
}

// servesWithOneOther checks that a repaired voter counts again.
func servesWithOneOther(c *sim.Cluster, h *sim.Host, files saved) {
	c.TB.Helper()
	c.Settle()
	c.Eventually("one machine can fail", time.Minute, func() bool { return status(c).CanLose == 1 })
	fsck(c)
	victim := c.Leader().ID
	if victim == h.ID {
		victim = h.ID%3 + 1
	}
	c.Kill(victim)
	files.add(c, h.ID, "after", 1)
	files.areOn(c, h)
}

// A voter finds bit rot by itself, or when fsck asks. A leader hands over first.
func TestBitRotIsFound(t *testing.T) {
	for _, how := range []string{"follower", "follower, fsck", "leader", "leader, fsck"} {
		t.Run(how, func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				files := saved{}
				files.add(c, 1, "a", 5)
				for id := range honeyant.NodeID(3) {
					restart(c, id+1)
				}
				sim.Sleep(20 * time.Second) // the first pass finds nothing
				lead := c.Leader()
				h := lead
				if strings.HasPrefix(how, "follower") {
					h = c.Host(lead.ID%3 + 1)
				}
				flipIn(c, h, "meta/db-1", "*.sst")
				within := 65 * time.Second
				if strings.HasSuffix(how, "fsck") {
					var r api.FsckReport
					if err := lead.Command("fsck", nil, &r); err != nil || r.OK || !strings.Contains(fmt.Sprint(r.Faults), h.ID.String()+": Its metadata is damaged") {
						t.Errorf("fsck: %+v, %v", r, err)
					}
					within = 2 * time.Second
				}
				n := h.Node()
				c.Eventually("the damage is found", within, func() bool { return n.Fault() != nil })
				c.Eventually("another leads", 300*time.Millisecond, func() bool {
					return !n.Leads() && slices.ContainsFunc(c.Hosts(), func(h *sim.Host) bool { return h.Node().Leads() })
				})
				if !daemon.Repairable(n.Fault()) {
					t.Errorf("it stops with %v", n.Fault())
				}
				c.Kill(h.ID) // a stop would flush, and may happen to replace the table from Pebble's cache
				c.Start(h.ID)
				servesWithOneOther(c, h, files)
				if got := aside(h); got != "meta.damaged" {
					t.Errorf("aside: %q", got)
				}
			})
		})
	}
}

// The only whole copy is never moved aside. The start says what to do, and that works.
func TestDamagedOnlyCopyIsKept(t *testing.T) {
	for _, nodes := range []int{1, 2} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: nodes}, func(c *sim.Cluster) {
				h, files := c.Host(1), saved{}
				if nodes == 2 {
					c.Stop(2)
				}
				files.add(c, 1, "a", 5)
				c.Stop(1)
				flipIn(c, h, "raft/log", "*.sst")
				for range 2 {
					err := h.TryStart()
					if text := fmt.Sprint(err); !daemon.Lasting(err) || !strings.Contains(text, "honeyant node promote") || strings.Contains(text, "pebble") || aside(h) != "" {
						t.Fatalf("%v; aside: %q", err, aside(h))
					}
				}
				if plan := c.Promote(1).Plan(); !strings.Contains(plan, "damaged") {
					t.Error(plan)
				}
				c.Start(1)
				files.add(c, 1, "b", 1)
				files.areOn(c, h)
				if got := aside(h); got != "raft.damaged" {
					t.Errorf("aside: %q", got)
				}
			})
		})
	}
}

// Two faults at once: a voter is restored while the only other one with an acknowledged change is
// down. That one comes back to a colony without the change, keeps its copy aside, and follows.
func TestOutvotedVoterKeepsItsCopyAside(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		files := saved{}
		files.add(c, 1, "a", 2)
		lead := c.Leader()
		x, y := c.Host(lead.ID%3+1), c.Host((lead.ID+1)%3+1)
		c.Stop(y.ID)
		image := x.Image()
		saved{}.add(c, lead.ID, "lost", 3)
		c.Kill(x.ID)
		_ = c.TryStop(lead.ID) // it has no quorum
		x.PutBack(image, true)
		c.Start(x.ID)
		c.Start(y.ID)
		files.add(c, x.ID, "b", 10)
		c.Start(lead.ID)
		if err := stops(c, lead, 30*time.Second); daemon.Lasting(err) {
			t.Errorf("it stops with %v", err)
		}
		files.areOn(c, c.Start(lead.ID))
		if got := aside(lead); got != "meta.diverged raft.diverged" {
			t.Errorf("aside: %q", got)
		}
	})
}

// A machine is restored to a time when it was the only voter. The colony has three by now, and
// refills it.
func TestVoterIsRestoredToItsTimeAlone(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		first, files := c.Host(1), saved{}
		image := first.Image()
		c.Join()
		c.Settle()
		files.add(c, 2, "a", 3)
		c.Kill(1)
		c.Leader()
		first.PutBack(image, true)
		c.Start(1)
		if err := stops(c, first, time.Minute); daemon.Lasting(err) {
			t.Errorf("it stops with %v", err)
		}
		c.Start(1)
		c.Settle()
		files.areOn(c, first)
	})
}

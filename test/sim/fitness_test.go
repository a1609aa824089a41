package sim_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
	"github.com/honeyant/honeyant/test/sim"
)

// noticed is the promised time for a hand-over, and for status to stop counting on a machine.
const noticed = 15 * time.Second

// sickness is a fault that leaves the daemon running.
type sickness struct {
	name, fault string
	begin       func(c *sim.Cluster, h *sim.Host)
	mounts      bool // those of the sick machine go on
}

func portFault(f sim.PortFault) func(*sim.Cluster, *sim.Host) {
	return func(c *sim.Cluster, h *sim.Host) { c.BreakPort(h.ID, f) }
}

var sicknesses = []sickness{
	{"hung disk", "disk-hung", func(_ *sim.Cluster, h *sim.Host) { h.Disk.Hang() }, true},
	{"hung store", "disk-hung", func(_ *sim.Cluster, h *sim.Host) { h.Disk.HangStore() }, true},
	{"full disk", "disk-full", func(_ *sim.Cluster, h *sim.Host) { h.Disk.Fill() }, true},
	{"closed port", "unreachable", portFault(sim.PortClosed), true},
	{"port closed to new connections", "unreachable", portFault(sim.PortClosedToNew), true},
	{"small packets", "unreachable", portFault(sim.PortSmallPackets), false},
}

func statusOn(c *sim.Cluster, h *sim.Host) (s api.Status) {
	c.TB.Helper()
	if err := h.Command("status", nil, &s); err != nil {
		c.TB.Fatal(err)
	}
	return s
}

func nodeIn(s api.Status, id honeyant.NodeID) api.NodeStatus {
	return s.Nodes[slices.IndexFunc(s.Nodes, func(one api.NodeStatus) bool { return one.ID == id.String() })]
}

func awaitSafe(c *sim.Cluster) {
	c.TB.Helper()
	c.Eventually("one machine can fail", 2*time.Minute, func() bool { return status(c).CanLose == 1 })
}

// writesWithin fails unless a machine stores a file in time. It is too large for the metadata.
func writesWithin(c *sim.Cluster, h *sim.Host, name string, most time.Duration) map[string][]byte {
	c.TB.Helper()
	began, data := time.Now(), bytes.Repeat([]byte(name), 100_000/len(name))
	if err := (sim.Files{Host: h}).Put(c.TB.Context(), name, data); err != nil || time.Since(began) > most {
		c.TB.Fatalf("%s on %v took %v: %v", name, h.ID, time.Since(began), err)
	}
	return map[string][]byte{name: data}
}

// staysSick checks a colony with one sick machine of three, and then cures it.
func staysSick(c *sim.Cluster, sick *sim.Host, with sickness) {
	well := c.Host(sick.ID%3 + 1)
	s := statusOn(c, well)
	if one := nodeIn(s, sick.ID); s.CanLose != 0 || s.Health != "degraded" || one.Fault != with.fault || !strings.HasPrefix(s.Headline, sick.ID.String()) {
		c.TB.Fatalf("may lose %d, fault %q: %s %q", s.CanLose, one.Fault, s.Headline, s.Summary)
	}
	sim.Sleep(noticed)
	lead := c.Leader()
	for i := range 12 { // writers must not try the sick store again and again
		same(c, lead.ID, writesWithin(c, well, fmt.Sprint("well", i), time.Second))
		if with.mounts {
			same(c, well.ID, writesWithin(c, sick, fmt.Sprint("sick", i), time.Second))
		}
		if sim.Sleep(5 * time.Second); !lead.Node().Leads() {
			c.TB.Fatal("the leader has changed again")
		}
	}
	if s := statusOn(c, sick); with.mounts && nodeIn(s, sick.ID).Fault != with.fault || s.CanLose != 0 {
		c.TB.Errorf("the sick machine says: %q", s.Summary)
	}
	sick.Disk.Undo()
	c.Heal()
	awaitSafe(c)
}

// An unfit leader hands over, be the colony idle or busy, and the others go on.
func TestUnfitLeaderHandsOver(t *testing.T) {
	for _, with := range sicknesses {
		for _, busy := range []bool{false, true} {
			t.Run(fmt.Sprint(with.name, " busy=", busy), func(t *testing.T) {
				sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
					sick := c.Leader()
					well := c.Host(sick.ID%3 + 1)
					old := fill(c, sick.ID, "old", 3, 50_000)
					awaitSafe(c)
					sim.Sleep(20*time.Second + time.Duration(c.Rand.IntN(3000))*time.Millisecond)
					began := time.Now()
					with.begin(c, sick)
					most := noticed
					if !with.mounts {
						most = 2 * noticed // the leader has to find out that the fault is its own
					}
					if busy && with.fault != "disk-full" {
						writesWithin(c, well, "during", most)
					}
					c.Eventually("another leader", most-time.Since(began), func() bool {
						if with.name == "port closed to new connections" || !with.mounts {
							statusOn(c, well) // nothing fails, so only a question brings it out
						}
						return slices.ContainsFunc(c.Hosts(), func(h *sim.Host) bool { return h != sick && h.Node().Leads() })
					})
					t.Logf("handed over after %v", time.Since(began))
					sim.Sleep(noticed)
					same(c, well.ID, old)
					staysSick(c, sick, with)
				})
			})
		}
	}
}

// status does not count on an unfit follower, not even at the first question after a long rest.
func TestUnfitFollowerIsNotCountedOn(t *testing.T) {
	for _, with := range sicknesses {
		t.Run(with.name, func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				lead := c.Leader()
				sick := c.Host(lead.ID%3 + 1)
				fill(c, sick.ID, "old", 3, 50_000)
				awaitSafe(c)
				sim.Sleep(20 * time.Second)
				with.begin(c, sick)
				sim.Sleep(noticed)
				if s := statusOn(c, lead); s.CanLose != 0 || strings.Contains(s.Headline, "can fail") || s.Health == "ok" && len(s.Doubt) == 0 {
					t.Fatalf("may lose %d: %s", s.CanLose, s.Headline)
				}
				sim.Sleep(noticed)
				staysSick(c, sick, with)
				if !lead.Node().Leads() {
					t.Error("the leader has changed")
				}
			})
		})
	}
}

// Two followers that cannot reach each other could not elect a leader.
func TestCutBetweenFollowersIsNoticed(t *testing.T) {
	for name, cut := range map[string]func(*memnet.World, honeyant.NodeID, honeyant.NodeID){"dropped": (*memnet.World).Cut, "refused": (*memnet.World).Reset} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				lead := c.Leader()
				a, b := lead.ID%3+1, (lead.ID+1)%3+1
				awaitSafe(c)
				sim.Sleep(20 * time.Second)
				cut(c.World, a, b)
				sim.Sleep(noticed)
				var s api.Status
				for range 20 {
					if s = statusOn(c, lead); s.CanLose != 0 || s.Leader != lead.ID.String() {
						t.Fatalf("%q leads, may lose %d: %s", s.Leader, s.CanLose, s.Headline)
					}
					sim.Sleep(time.Second)
				}
				if one := nodeIn(s, a); one.Fault != "cut" || one.State != "up" || !says(s, b.String()+" cannot connect to it") {
					t.Errorf("%+v", one)
				}
				c.Heal()
				awaitSafe(c)
			})
		})
	}
}

// An idle leader finds out that its disk has become read-only, and hands over.
func TestReadOnlyLeaderHandsOver(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		sick := c.Leader()
		awaitSafe(c)
		sim.Sleep(20 * time.Second)
		sick.Disk.ReadOnly()
		sim.Sleep(noticed)
		well := c.Host(sick.ID%3 + 1)
		if s := statusOn(c, well); s.CanLose != 0 || s.Leader == "" || s.Leader == sick.ID.String() {
			t.Errorf("%q leads, may lose %d: %q", s.Leader, s.CanLose, s.Summary)
		}
		writesWithin(c, well, "after", time.Second)
	})
}

// Where no machine would do better, the leader stays and status tells what is wrong.
func TestNoHandOverAmongEquals(t *testing.T) {
	for name, begin := range map[string]func(*sim.Disk){
		"full": (*sim.Disk).Fill,
		"slow": func(d *sim.Disk) { d.Slow(6 * time.Second) },
		"busy": func(d *sim.Disk) { d.Slow(700 * time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				lead := c.Leader()
				awaitSafe(c)
				sim.Sleep(20 * time.Second)
				for _, h := range c.Hosts() {
					begin(h.Disk)
				}
				for i := range 40 {
					if name == "busy" {
						writesWithin(c, c.Host(2), fmt.Sprint("f", i), noticed)
					}
					sim.Sleep(2 * time.Second)
					s := statusOn(c, lead)
					if s.Leader != lead.ID.String() || slices.ContainsFunc(s.Nodes, func(one api.NodeStatus) bool { return one.State != "up" }) {
						t.Fatalf("%q leads: %q", s.Leader, s.Summary)
					}
					if name == "busy" && s.CanLose != 1 || name == "full" && i > 2 && !strings.Contains(s.Headline, "nothing new can be written") {
						t.Fatalf("may lose %d: %s %q", s.CanLose, s.Headline, s.Doubt)
					}
				}
				for _, h := range c.Hosts() {
					h.Disk.Undo()
				}
				sim.Sleep(noticed)
			})
		})
	}
}

// The only voter of two has no successor. Both machines then say why nothing works.
func TestHungVoterOfTwoIsNamed(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		lead := c.Leader()
		lead.Disk.Hang()
		_ = sim.Files{Host: c.Host(2)}.Put(c.TB.Context(), "f", []byte("x")) // it fails
		for _, h := range c.Hosts() {
			if s := statusOn(c, h); s.Health != "critical" || !strings.HasPrefix(s.Headline, "n1 has a disk that hangs.") {
				t.Errorf("%v says: %s", h.ID, s.Headline)
			}
		}
		lead.Disk.Undo()
		writesWithin(c, c.Host(2), "after", noticed)
	})
}

// The first of two machines goes on without a second one whose disk hangs.
func TestHungMirrorIsLeftOut(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		c.Host(2).Disk.Hang()
		writesWithin(c, c.Host(1), "first", 2*noticed)
		same(c, 2, writesWithin(c, c.Host(1), "second", time.Second))
		if s := status(c); nodeIn(s, 2).Fault != "disk-hung" || says(s, "has everything") {
			t.Errorf("%q", s.Summary)
		}
	})
}

// A machine whose disk hangs for good is replaced like a dead one.
func TestHungMachineIsReplaced(t *testing.T) {
	tune := func(c *config.Config) { c.OutAfter = time.Minute }
	sim.Run(t, sim.Options{Nodes: 4, Tune: tune}, func(c *sim.Cluster) {
		sick := c.Leader()
		made := fill(c, sick.ID, "f", 10, 50_000)
		sick.Disk.Hang()
		sim.Sleep(time.Minute)
		awaitSafe(c)
		if one := nodeIn(status(c), sick.ID); one.State != "out" || one.Voter {
			t.Errorf("%+v", one)
		}
		c.PowerOff(c.Leader().ID)
		same(c, c.Leader().ID, made)
	})
}

// A new leader does not take an unreachable machine back for its heartbeats.
func TestUnreachableMachineStaysOutUnderANewLeader(t *testing.T) {
	tune := func(c *config.Config) { c.OutAfter = time.Minute }
	sim.Run(t, sim.Options{Nodes: 4, Tune: tune}, func(c *sim.Cluster) {
		c.BreakPort(4, sim.PortClosed)
		sim.Sleep(5 * time.Minute)
		lead := c.Leader()
		c.Kill(lead.ID)
		for range 300 {
			sim.Sleep(100 * time.Millisecond)
			if one, _ := c.Host(lead.ID%3 + 1).Node().Map().Node(4); one.State != honeyant.NodeOut {
				t.Fatalf("it is %v", one.State)
			}
		}
		c.Heal()
		c.Eventually("it is back", noticed, func() bool { return nodeIn(status(c), 4).State == "up" })
	})
}

// A voter whose disk stays full gives its place to a machine with room, if there is one.
func TestFullVoterIsReplaced(t *testing.T) {
	tune := func(c *config.Config) { c.OutAfter = time.Minute }
	sim.Run(t, sim.Options{Nodes: 5, Tune: tune}, func(c *sim.Cluster) {
		voters := func() (ids []honeyant.NodeID) {
			for _, one := range c.Leader().Node().Map().Nodes {
				if one.Role != honeyant.RoleNone {
					ids = append(ids, one.ID)
				}
			}
			return ids
		}
		before := voters()
		if !slices.Equal(before, []honeyant.NodeID{1, 2, 3}) {
			t.Fatalf("voters: %v", before)
		}
		c.Host(1).Disk.Fill()
		c.Host(4).Disk.Fill()
		want := []honeyant.NodeID{2, 3, 5}
		for _, next := range []honeyant.NodeID{2, 3} { // the second time, no machine has room
			sim.Sleep(5 * time.Minute)
			if s := status(c); !slices.Equal(voters(), want) || (s.CanLose == 1) != (next == 2) {
				t.Fatalf("voters %v, may lose %d: %q", voters(), s.CanLose, s.Summary)
			}
			c.Host(next).Disk.Fill()
		}
		c.Host(2).Disk.Undo()
		c.Host(3).Disk.Undo()
		c.PowerOff(5)
		sim.Sleep(5 * time.Minute)
		if ids := voters(); slices.Contains(ids, 1) || slices.Contains(ids, 4) {
			t.Errorf("a full machine got the metadata, which would stop its daemon: %v", ids)
		}
	})
}

// A machine that only mounts need not be reachable.
func TestMountOnlyMachineMayHide(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		c.BreakPort(4, sim.PortClosed)
		sim.Sleep(3 * time.Minute)
		writesWithin(c, c.Host(4), "f", time.Second)
		if s := status(c); s.CanLose != 1 || s.Health != "ok" {
			t.Errorf("may lose %d: %q", s.CanLose, s.Summary)
		}
	})
}

// Writes that meet a disk at the moment when it begins to hang end in time: small and large ones,
// from each machine, with and without a chain.
func TestWritesWhenADiskBeginsToHang(t *testing.T) {
	for _, size := range []int{100_000, 300_000, 3_000_000} {
		for _, leads := range []bool{false, true} {
			t.Run(fmt.Sprint(size, " leads=", leads), func(t *testing.T) {
				sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
					setPolicy(c, "/", fmt.Sprint("copies=", 2+c.Rand.IntN(2)))
					var data []byte
					for _, h := range c.Hosts() {
						data = fill(c, h.ID, h.ID.String(), 1, size)[h.ID.String()+"0"]
					}
					sim.Sleep(time.Duration(c.Rand.IntN(3000)) * time.Millisecond)
					sick := c.Leader()
					if !leads {
						sick = c.Host(sick.ID%3 + 1)
					}
					sick.Disk.Hang()
					var all sync.WaitGroup
					for i := range 9 {
						h := c.Hosts()[i%3]
						all.Go(func() {
							sim.Sleep(time.Duration(i/3) * 3 * time.Second)
							began := time.Now()
							err := sim.Files{Host: h}.Put(c.TB.Context(), fmt.Sprint("f", i), data)
							if took := time.Since(began); err != nil || took > noticed {
								c.TB.Errorf("%v hangs, write %d on %v took %v: %v", sick.ID, i, h.ID, took, err)
							}
						})
					}
					all.Wait()
				})
			})
		}
	}
}

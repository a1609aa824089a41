package sim_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/test/sim"
)

// spreadOut puts all machines the same round trip apart.
func spreadOut(c *sim.Cluster, trip time.Duration) {
	for _, a := range c.Hosts() {
		for _, b := range c.Hosts()[a.ID:] {
			c.SetRoundTrip(a.ID, b.ID, trip)
		}
	}
}

// saver saves a file of 20 KB as an editor does.
type saver struct {
	t  testing.TB
	at sim.Files
	// rename writes under another name first.
	rename bool
}

func newSaver(t testing.TB, h *sim.Host) *saver {
	s := &saver{t: t, at: sim.Files{Host: h, Unsynced: true, Fsync: true}}
	if err := s.at.Mkdir(context.Background(), h.ID.String()); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *saver) save() time.Duration {
	s.t.Helper()
	ctx, began, data := context.Background(), time.Now(), bytes.Repeat([]byte(time.Now().Format(time.StampMicro)), 900)
	name := s.at.Host.ID.String() + "/file"
	var err error
	if s.rename {
		if err = s.at.Put(ctx, name+".new", data); err == nil {
			err = s.at.Rename(ctx, name+".new", name, true)
		}
	} else {
		err = s.at.Put(ctx, name, data)
	}
	took := time.Since(began)
	if got, readErr := s.at.Get(ctx, name); err != nil || !bytes.Equal(got, data) {
		s.t.Fatalf("save: %v; read %d bytes back: %v", err, len(got), readErr)
	}
	return took
}

// saveFor saves with short pauses, and returns the times in order of length.
func (s *saver) saveFor(d time.Duration) (took []time.Duration) {
	s.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); sim.Sleep(200 * time.Millisecond) {
		took = append(took, s.save())
	}
	slices.Sort(took)
	return took
}

// wantTrips checks sorted times. Each commit may wait for up to a round trip for an earlier one.
func wantTrips(t *testing.T, what string, took []time.Duration, trip time.Duration, usual, most float64) {
	t.Helper()
	median, worst := float64(took[len(took)/2])/float64(trip), float64(took[len(took)-1])/float64(trip)
	t.Logf("%s: %.1f round trips, at worst %.1f", what, median, worst)
	if median > usual+0.2 || worst > most+0.2 {
		t.Errorf("%s: want %g round trips, at worst %g", what, usual, most)
	}
}

func TestDistanceCostsRoundTrips(t *testing.T) {
	for _, trip := range []time.Duration{30 * time.Millisecond, 110 * time.Millisecond, 150 * time.Millisecond, 300 * time.Millisecond} {
		t.Run(fmt.Sprint(trip), func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 4}, func(c *sim.Cluster) {
				spreadOut(c, trip)
				first := c.Leader()
				var voter, other *sim.Host
				for _, one := range first.Node().Map().Nodes {
					if one.Role != honeyant.RoleVoter {
						other = c.Host(one.ID)
					} else if one.ID != first.ID {
						voter = c.Host(one.ID)
					}
				}
				s := newSaver(t, other)
				s.saveFor(45 * time.Second) // until it has a connection to each store
				wantTrips(t, "a save on a machine that cannot lead", s.saveFor(40*time.Second), trip, 3, 4)
				s.rename = true
				// The first replaced file makes /.trash, after which the writer looks the root
				// up again.
				c.Eventually("the trash", 2*time.Minute, func() bool {
					s.saveFor(5 * time.Second)
					_, err := s.at.Stat(context.Background(), ".trash")
					return err == nil
				})
				// The file that was overwritten has a sync log, whose end takes two commits.
				s.saveFor(10 * time.Second)
				wantTrips(t, "the same with a rename", s.saveFor(20*time.Second), trip, 5, 8)
				if !first.Node().Leads() {
					t.Error("the leader has changed, although no voter is nearer to the writer")
				}

				s = newSaver(t, voter)
				s.rename = true
				s.saveFor(time.Minute)
				// A new connection takes longer than an election here, so a handover can fail.
				for retry := 0; retry < 3 && trip == 300*time.Millisecond && !voter.Node().Leads(); retry++ {
					s.saveFor(time.Minute)
				}
				if !voter.Node().Leads() {
					t.Fatal("the only writer does not lead")
				}
				wantTrips(t, "a save with a rename on a voter", s.saveFor(20*time.Second), trip, 3, 5)

				sim.Sleep(3 * time.Minute)
				var status api.Status
				if err := first.Command("status", nil, &status); err != nil || status.Health != "ok" || status.CanLose != 1 {
					t.Errorf("status of the idle colony: %v, %+v", err, status)
				}
				if !voter.Node().Leads() {
					t.Error("the leader has changed in an idle colony")
				}
				// It may need a new connection to a store.
				wantTrips(t, "the first save after a pause", []time.Duration{s.save()}, trip, 6, 6)
			})
		})
	}
}

// Promise 4 on slow links.
func TestFailureOfADistantMachine(t *testing.T) {
	for _, trip := range []time.Duration{100 * time.Millisecond, 300 * time.Millisecond} {
		most := 5*time.Second + 50*trip
		for _, leads := range []bool{true, false} {
			t.Run(fmt.Sprint(trip, " leader ", leads), func(t *testing.T) {
				sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
					spreadOut(c, trip)
					victim, writer := c.Leader(), c.Host(c.Leader().ID%3+1)
					if !leads {
						victim = c.Host(writer.ID%3 + 1)
					}
					s := newSaver(t, writer)
					usual := s.saveFor(10 * time.Second)[0]
					if _, err := (sim.Files{Host: victim}).Get(context.Background(), writer.ID.String()+"/file"); err != nil {
						t.Fatal(err)
					}
					sim.Sleep(time.Duration(c.Rand.Int64N(int64(5 * time.Second))))
					c.PowerOff(victim.ID)
					delay := slices.Max(s.saveFor(20*time.Second)) - usual
					if t.Logf("delay %v", delay); delay > most {
						t.Errorf("the failure delays a save by %v, want at most %v", delay, most)
					}
				})
			})
		}
	}
}

// Two voters and a machine that does not vote are in one data center, and the leader in another.
func TestLeaderMovesToTheWriters(t *testing.T) {
	const trip = 40 * time.Millisecond
	sim.Run(t, sim.Options{Nodes: 4}, func(c *sim.Cluster) {
		far := c.Leader()
		var writer *saver
		for _, one := range far.Node().Map().Nodes {
			if one.Role != honeyant.RoleVoter {
				writer = newSaver(t, c.Host(one.ID))
			}
		}
		if writer.saveFor(time.Minute); !far.Node().Leads() {
			t.Fatal("the leader has changed, although all machines are near")
		}
		for _, h := range c.Hosts() {
			if h != far {
				c.SetRoundTrip(far.ID, h.ID, trip)
			}
		}
		writer.saveFor(time.Minute)
		near := c.Leader()
		if near == far {
			t.Fatal("the far machine still leads")
		}
		if writer.saveFor(time.Minute); !near.Node().Leads() {
			t.Error("the leader has changed again")
		}
	})
}

// A machine asks for a policy only after one has changed. That must not delay a change.
func TestWriterLearnsOfEachChangeOfPolicy(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		ctx, other := context.Background(), sim.Files{Host: c.Host(1)}
		for _, dir := range []string{"one", "three", "one/a", "one/a/b"} {
			if err := other.Mkdir(ctx, dir); err != nil {
				t.Fatal(err)
			}
		}
		setPolicy(c, "/three", "copies=3")
		wantCopies := func(path string, want int) {
			t.Helper()
			sim.Sleep(6 * time.Second)
			if got := copiesAtFsync(c, c.Host(2), path); got != want {
				t.Errorf("%s has %d copies, want %d", path, got, want)
			}
		}
		wantCopies("one/a/b/1", 2)
		setPolicy(c, "/one", "copies=1")
		wantCopies("one/a/b/2", 1)
		if err := other.Rename(ctx, "one/a", "three/a", false); err != nil {
			t.Fatal(err)
		}
		wantCopies("three/a/b/3", 3)
		setPolicy(c, "/", "copies=1")
		wantCopies("4", 1)
		setPolicy(c, "/", "copies=3")
		wantCopies("5", 3)
	})
}

// copiesAtFsync writes a file, and counts its copies before the healer can add any.
func copiesAtFsync(c *sim.Cluster, h *sim.Host, path string) int {
	c.TB.Helper()
	if err := (sim.Files{Host: h}).Put(context.Background(), path, make([]byte, 100_000)); err != nil {
		c.TB.Fatal(err)
	}
	var why api.WhyReport
	if err := h.Command("file.why", api.PathRequest{Path: "/" + path}, &why); err != nil {
		c.TB.Fatal(err)
	}
	return len(why.Chunks[0].Replicas)
}

// The model of honeyant plan counts on this: one call finds the name and fetches the content.
func TestColdOpenCostsOneCall(t *testing.T) {
	const trip, files = 50 * time.Millisecond, 1500 // too many for one listing
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		ctx, leader := context.Background(), c.Leader()
		writer := sim.Files{Host: c.Host(leader.ID%3 + 1), Unsynced: true}
		for i := range files {
			if err := writer.Create(ctx, fmt.Sprint(i), make([]byte, 4096)); err != nil {
				t.Fatal(err)
			}
		}
		c.Stop(writer.Host.ID) // returns its leases
		spreadOut(c, trip)
		reader := sim.Files{Host: c.Host(writer.Host.ID%3 + 1)}
		var took []time.Duration
		for i := range 100 {
			began := time.Now()
			if _, err := reader.Get(ctx, fmt.Sprint(i*14)); err != nil {
				t.Fatal(err)
			}
			took = append(took, time.Since(began))
		}
		slices.Sort(took)
		if median := took[len(took)/2]; median < trip || median > trip+trip/2 {
			t.Errorf("an open takes %v at a round trip of %v", median, trip)
		}
	})
}

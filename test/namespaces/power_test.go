package namespaces_test

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// volatileColony is a colony whose disks have write caches.
func volatileColony(t *testing.T) (*colony, map[string]*volatile) {
	disks := map[string]*volatile{}
	t.Cleanup(func() { // after the colony's own
		for _, v := range disks {
			check(t, v.close())
		}
	})
	c := newColony(t, plan{diskMiB: 512, disk: func(m *machine) error {
		v, err := newVolatile(m)
		if v != nil {
			disks[m.Name] = v
		}
		return err
	}})
	return c, disks
}

// TestPowerCut: what was not flushed is lost on one machine, then on all at once; what was
// acknowledged is there.
func TestPowerCut(t *testing.T) {
	seed := seedtest.One(t)
	chance := rand.New(rand.NewPCG(seed, 1))
	c, disks := volatileColony(t)
	var written []*traffic
	whole := func(through *machine) {
		for _, w := range written {
			w.whole(t, through)
		}
	}
	c.sub("one machine", func(t *testing.T) {
		victim := c.Leader(c.Machines[0])
		w := startTraffic(c.other(victim), "one", 512<<10)
		w.progress(c, 60*time.Second)
		lost := disks[victim.Name].cut(chance)
		black(victim)
		w.progress(c, 60*time.Second)
		w.unharmed(t)
		written = append(written, w)
		relight(victim, disks[victim.Name])
		victim.AwaitMount()
		c.healthy(w.on, 60*time.Second)
		t.Logf("%d blocks of %s were lost", lost, victim.Name)
		whole(victim)
	})
	for _, name := range []string{"all machines", "all machines again"} {
		c.sub(name, func(t *testing.T) {
			var busy []*traffic
			for _, m := range c.Machines {
				busy = append(busy, startTraffic(m, name+" "+m.Name, 512<<10))
			}
			for _, w := range busy {
				w.progress(c, 60*time.Second)
			}
			for _, m := range c.Machines {
				t.Logf("%d blocks of %s were lost", disks[m.Name].cut(chance), m.Name)
			}
			var group sync.WaitGroup
			for _, m := range c.Machines {
				group.Go(m.Kill)
			}
			group.Wait()
			for _, m := range c.Machines {
				black(m)
			}
			for _, w := range busy {
				w.end(t) // with errors, of course
			}
			written = append(written, busy...)
			for _, m := range c.Machines {
				relight(m, disks[m.Name])
			}
			for _, m := range c.Machines {
				t.Logf("%s answered after %s", m.Name, m.AwaitMount().Round(100*time.Millisecond))
			}
			t.Logf("all was well after %s", c.healthy(c.Machines[0], 90*time.Second).Round(time.Second))
			for _, m := range c.Machines {
				whole(m)
			}
			if r, err := c.Machines[0].Call(localcluster.CallLimit, "fsck"); err != nil || r.Code != 0 {
				t.Errorf("fsck says: exit %d, %v: %s%s", r.Code, err, r.Out, r.Errs)
			}
		})
	}
}

// TestSlowDisk: a disk that takes long for everything makes nobody wait for long.
func TestSlowDisk(t *testing.T) {
	c, disks := volatileColony(t)
	for _, part := range []struct {
		name   string
		slow   time.Duration // for each write and each flush
		limit  time.Duration
		victim func() *machine
	}{
		{"of a store", 100 * time.Millisecond, stallLimit, func() *machine { return c.other(c.Leader(c.Machines[0])) }},
		{"of the leader", 100 * time.Millisecond, stallLimit, func() *machine { return c.Leader(c.Machines[0]) }},
		// A store that lives but does not end is given 10 s (replica.Options.Patience).
		{"that hangs", 6 * time.Second, 12 * time.Second, func() *machine { return c.other(c.Leader(c.Machines[0])) }},
	} {
		c.sub(part.name, func(t *testing.T) {
			victim := part.victim()
			w := startTraffic(c.other(victim), "slow "+part.name, 256<<10)
			w.progress(c, 60*time.Second)
			disks[victim.Name].drag(part.slow)
			c.pass(8 * time.Second)
			w.progress(c, 60*time.Second)
			w.unharmedWithin(t, part.limit)
			disks[victim.Name].drag(0)
			c.healthy(w.on, 60*time.Second)
			w.whole(t, victim)
		})
	}
}

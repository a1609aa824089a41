package roundtrips

import (
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

const trip = 20 * time.Millisecond

const machineA, machineB = 4, 5

// colony is the machines of one group of rows. Its links are fast until spread.
type colony struct {
	*sim.Cluster
	store, a, b thread // store prepares what is cold for the others
	trip        time.Duration
	trace       tracer
	best        map[string]float64 // the lowest count of each row
}

// check compares a group's rows with their limits. Goroutines run in any order, which may cost a
// row some round trips. So a row fails only if it is above its limit in three colonies.
func check(t *testing.T, limits map[string]float64, group func(*colony)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // steadier, and cheaper
	best := map[string]float64{}
	for tries := 1; ; tries++ {
		simulate(t, best, group)
		var over []string
		for row, count := range best {
			if most, ok := limits[row]; !ok || count > most {
				over = append(over, fmt.Sprintf("%s: %.2f, want at most %g", row, count, most))
			}
		}
		if len(over) == 0 || t.Failed() {
			return
		}
		if tries == 3 || *traced != "" {
			slices.Sort(over)
			t.Fatal(strings.Join(over, "\n"))
		}
	}
}

func simulate(t *testing.T, best map[string]float64, group func(*colony)) {
	o := sim.Options{Nodes: 5, Seed: 1, Tune: func(c *config.Config) {
		if c.Memory = 384 << 20; c.Name == "n4" || c.Name == "n5" {
			c.Stores = []config.Store{}
		}
	}}
	sim.Run(t, o, func(cluster *sim.Cluster) {
		c := &colony{Cluster: cluster, best: best}
		mount(c.Host(1), c.TB, ".").mkdirAll("work")
		c.store, c.a, c.b = mount(c.Host(1), c.TB, "work"), mount(c.Host(machineA), c.TB, "work"), mount(c.Host(machineB), c.TB, "work")
		for _, h := range c.Hosts() {
			h.Disk.SetSyncTime(0)
		}
		c.warmUp()
		c.trace.tap(cluster)
		group(c)
		for _, p := range []thread{c.store, c.a, c.b} {
			p.closing.Wait()
		}
	})
}

// warmUp makes what a colony in use has: connections to the stores, and a trash.
func (c *colony) warmUp() {
	c.store.mkdirAll("../warm")
	for i := range 16 {
		name := fmt.Sprint("../warm/", i)
		[]thread{c.a, c.b}[i%2].createSynced(name, 9000)
		[]thread{c.b, c.a}[i%2].read(name, whole)
	}
	c.store.remove("../warm/0")
	c.Eventually("the trash", time.Minute, func() bool { return c.store.stat("../.trash").Ino != 0 })
}

// spread ends the preparation, and puts all machines the same round trip apart.
func (c *colony) spread(trip time.Duration) {
	c.store.check(c.store.v.Sync(c.store.ctx))
	c.a.stat(".")
	c.b.stat(".")
	c.trip = trip
	for _, from := range c.Hosts() {
		for _, to := range c.Hosts()[from.ID:] {
			c.SetRoundTrip(from.ID, to.ID, trip)
		}
	}
	sim.Sleep(1500 * time.Millisecond)
}

// once counts one run of work, which does something so many times.
func (c *colony) once(row string, times int, work func()) {
	c.measure(row, 1, times, 300*time.Millisecond, nil, func(int) { work() })
}

// each counts the mean of several runs. Neither before, which may be nil, nor the pause counts.
func (c *colony) each(row string, runs int, pause time.Duration, before, work func(i int)) {
	c.measure(row, runs, runs, pause, before, work)
}

func (c *colony) measure(row string, runs, times int, pause time.Duration, before, work func(i int)) {
	defer c.trace.follow(c.Cluster, row)()
	var sum time.Duration
	var all []string
	for i := range runs {
		if before != nil {
			before(i)
		}
		sim.Sleep(pause)
		began := time.Now()
		c.trace.note("---- run %d begins", i)
		work(i)
		took := time.Since(began)
		c.trace.note("---- run %d ends", i)
		sum, all = sum+took, append(all, fmt.Sprint(math.Round(10*float64(took)/float64(c.trip))/10))
	}
	c.record(row, float64(sum)/float64(c.trip)/float64(times), slices.Compact(all)...)
}

func (c *colony) record(row string, count float64, runs ...string) {
	c.TB.Logf("%-44s %7.2f  %v", row, count, runs)
	c.keepBest(row, count)
}

func (c *colony) keepBest(row string, count float64) {
	if best, ok := c.best[row]; !ok || count < best {
		c.best[row] = count
	}
}

package roundtrips

import (
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/sim"
)

func TestLockHandovers(t *testing.T) { check(t, limits, handovers) }

func handovers(c *colony) {
	c.spread(trip)
	c.jobs("long jobs of one machine", 300*time.Millisecond, c.a, c.a)
	c.jobs("long jobs of two machines", 300*time.Millisecond, c.a, c.b)
	c.jobs("jobs of 50 ms on two machines", 50*time.Millisecond, c.a, c.b)
	c.jobs("jobs of 50 ms on three machines", 50*time.Millisecond, c.a, c.b, c.store)
	c.jobs("jobs of 1 ms on three machines", time.Millisecond, c.a, c.b, c.store)
}

// jobs lets programs take one lock again and again, 1 ms after they have released it. It records
// how long the lock is unused when it changes hands (the median), and the most jobs during a wait.
func (c *colony) jobs(row string, length time.Duration, programs ...thread) {
	count := max(24, int(time.Second/5/length))
	defer c.trace.follow(c.Cluster, row)()
	c.a.open(row, syscall.O_RDWR|syscall.O_CREAT).close()
	c.a.settle()
	var all sync.WaitGroup
	var mu sync.Mutex // guards what follows
	var unused []float64
	var freed time.Time
	done, last, overtaken := 0, -1, 0
	for n, p := range programs {
		f, lock := p.fork().open(row, syscall.O_RDWR), posixLock
		lock.Owner = uint64(n + 1)
		defer f.close()
		all.Go(func() {
			for began := 0; began < count; {
				f.check(f.v.SetLock(f.Through(f.ctx), f.Ino(), lock, true))
				c.trace.note("---- program %d has the lock", n)
				mu.Lock()
				if last >= 0 && last != n {
					unused = append(unused, float64(time.Since(freed))/float64(c.trip))
					overtaken = max(overtaken, done-began)
				}
				done++
				began, last, freed = done, n, time.Now().Add(length)
				mu.Unlock()
				sim.Sleep(length)
				f.check(f.v.Unlock(f.Through(f.ctx), f.Ino(), lock))
				sim.Sleep(time.Millisecond)
			}
		})
	}
	all.Wait()
	slices.Sort(unused)
	c.record(row+", a freed lock", unused[len(unused)/2], fmt.Sprintf("%.1f to %.1f", unused[0], unused[len(unused)-1]))
	c.record(row+", jobs during a wait", float64(overtaken))
}

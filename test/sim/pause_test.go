package sim_test

import (
	"context"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/sim"
)

// pauses stops the leader or another node again and again, for shorter and longer than an election
// and a lease.
func pauses(c *sim.Cluster) {
	rounds := 60
	if testing.Short() {
		rounds = 12
	}
	for range rounds {
		h := c.Hosts()[c.Rand.IntN(len(c.Hosts()))]
		if c.Rand.IntN(2) == 0 {
			h = c.Leader()
		}
		c.Pause(h.ID, 1+c.Rand.IntN(200), time.Duration(200+c.Rand.IntN(8000))*time.Millisecond)
		sim.Sleep(time.Duration(c.Rand.IntN(3000)) * time.Millisecond)
	}
	c.Settle()
}

func TestRegistersAreLinearizableUnderPauses(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		useRegisters(c, func() { pauses(c) })
	})
}

// The pause begins at each step of a write in turn. The write succeeds all the same.
func TestAWriteOutlastsAPauseAtEachStep(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		const length = 6 * time.Second
		ctx, held, elections := context.Background(), 0, 0
		files := sim.Files{Host: c.Host(1)}
		err := files.Create(ctx, "file", registerContent(3, 0))
		if err != nil {
			c.TB.Fatal(err)
		}
		for step := 1; step <= 24; step++ {
			leader, began := c.Leader(), time.Now()
			writer := sim.Files{Host: c.Host(leader.ID%3 + 1)}
			took := make(chan time.Duration, 1)
			time.AfterFunc(time.Nanosecond, func() {
				err := writer.Overwrite(ctx, "file", registerContent(3, step))
				if err != nil {
					c.TB.Errorf("step %d: %v", step, err)
				}
				took <- time.Since(began)
			})
			c.Pause(leader.ID, step, length)
			if <-took > time.Second {
				held++
			}
			c.Settle()
			if c.Leader() != leader {
				elections++
			}
			data, err := sim.Files{Host: leader}.Get(ctx, "file")
			value, torn := readRegister(3, data)
			if err != nil || torn != nil || value != step {
				c.TB.Fatalf("step %d: the paused node reads %d: %v, %v", step, value, err, torn)
			}
		}
		c.TB.Logf("%d writes were held up, and %d leaders replaced", held, elections)
		if held == 0 || elections == 0 {
			c.TB.Error("the pauses have no effect")
		}
		fsck(c)
	})
}

package sim_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/sim"
)

// A machine's session expires, and all other machines lose power: once before it is back, and once
// while it stores its changes.
func TestLateChangesSurvivePowerCuts(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		powerCut := func() {
			c.PowerOff(1, 2, 3)
			for _, h := range c.Hosts()[:3] {
				c.Start(h.ID)
			}
		}
		ctx, files := c.TB.Context(), sim.Files{Host: c.Host(4), Unsynced: true}
		mustAll(c, files.Mkdir(ctx, "d"))
		sim.Sleep(3 * time.Second)
		want := map[string][]byte{}
		for n := range 100 {
			name := fmt.Sprint("d/", n)
			want[name] = bytes.Repeat([]byte{byte(n)}, 30_000)
			mustAll(c, files.Create(ctx, name, want[name]))
		}
		sim.Sleep(100 * time.Millisecond) // the journal names the first packs
		c.World.Isolate(4)
		v := c.Host(4).Volume()
		before := v.Stats()
		if before.Journal.Records == 0 {
			t.Fatalf("nothing is pending: %+v", before)
		}
		sim.Sleep(11 * time.Minute)
		powerCut()
		sim.Sleep(time.Minute)
		c.Heal()
		spreadOut(c, 5*time.Millisecond)
		for began := time.Now(); v.Stats().Session == before.Session; sim.Sleep(20 * time.Millisecond) {
			if time.Since(began) > time.Minute {
				t.Fatal("no new session")
			}
		}
		powerCut()
		c.Settle()
		mustAll(c, files.Sync(ctx))
		same(c, 1, want)
		if n := status(c).Losses; n != 0 {
			t.Errorf("%d losses", n)
		}
		fsck(c)
	})
}

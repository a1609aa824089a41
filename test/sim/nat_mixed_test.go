package sim_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// The locked machine cannot reach the leader, so the relay passes its notice on.
func TestLeaderBehindNATKnowsWhoWaitsForItsKey(t *testing.T) {
	key, o := newKeyFile(t), behindNAT(3, 2, 3)
	o.Tune = func(c *config.Config) { c.KeyFile = key }
	sim.Run(t, o, func(c *sim.Cluster) {
		leader := leadBehindNAT(c)
		locked := 5 - leader.ID
		succeed(c, os.Rename(key, key+".away"))
		c.PowerOff(locked)
		for range 10 { // as the service does
			if err := c.TryStart(locked); !errors.Is(err, honeyant.Permission) {
				t.Fatalf("it starts without its key: %v", err)
			}
			sim.Sleep(2 * time.Second)
		}
		for _, h := range []*sim.Host{c.Host(1), leader} {
			if s := statusOn(c, h); !strings.HasPrefix(s.Headline, locked.String()+" waits for its key.") || s.Leader != leader.ID.String() {
				t.Errorf("on %v, led by %s: %s", h.ID, s.Leader, s.Headline)
			}
		}
	})
}

// A small disk at home holds the far copy of two rented machines.
func TestFarCopyBehindNATUntilItIsFull(t *testing.T) {
	o := behindNAT(3, 3)
	o.Tune = func(c *config.Config) {
		if c.FarEvery = farEvery; c.Name == "n3" {
			c.Zone, c.Stores[0].Capacity = "home", 64<<20
		}
	}
	sim.Run(t, o, func(c *sim.Cluster) {
		f := &farColony{&bucketColony{c, buckettest.New(), map[string][]byte{}}, "home", ids(1, 2), ids(3)}
		f.connect()
		f.start("d", "trash=off")
		f.must(f.write("d/f"))
		f.awaitCurrent()
		f.awaitCopies("d/f", 3, 0)

		began := time.Now()
		for i := range 10 {
			f.must(f.at().Put(c.TB.Context(), fmt.Sprint("d/", i), randomBytes(8<<20)))
		}
		f.await("the lack of room is named", func() bool { return strings.Contains(f.lag().Problem, "room") })
		sim.Sleep(time.Minute)
		if s, truth := f.lag(), time.Since(began).Seconds(); *s.LagSeconds < truth-2*farEvery.Seconds() || s.LagBytes == 0 {
			t.Errorf("%.0f s after the writes began: %.0f s, %+v", truth, *s.LagSeconds, s)
		}
		for i := range 10 {
			f.must(f.at().Remove(c.TB.Context(), fmt.Sprint("d/", i)))
		}
		f.awaitCurrent()
		fsck(c)
	})
}

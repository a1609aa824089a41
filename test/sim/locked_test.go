package sim_test

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

func TestTheOthersKnowThatAMachineWaitsForItsKey(t *testing.T) {
	key, box := newKeyFile(t), newInbox(t)
	sim.Run(t, sim.Options{Tune: func(c *config.Config) {
		if c.Name != "n1" {
			c.KeyFile = key
		}
	}}, func(c *sim.Cluster) {
		retry := func(ids ...honeyant.NodeID) { // as the service does
			for range 8 {
				for _, id := range ids {
					if err := c.TryStart(id); !errors.Is(err, honeyant.Permission) {
						t.Fatalf("%v starts without its key: %v", id, err)
					}
				}
				sim.Sleep(2 * time.Second)
			}
		}
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		sim.Sleep(20 * time.Second)
		if s := status(c); nodeIn(s, 1).Encryption != "off" || nodeIn(s, 2).Encryption != "on" {
			t.Errorf("%+v", s.Nodes)
		}
		succeed(c, os.Rename(key, key+".away"))
		c.PowerOff(3)
		c.Eventually("the alert", time.Minute, func() bool { n, _ := box.count("begins node/n3"); return n == 1 })

		retry(3)
		for _, h := range c.Hosts()[:2] {
			s := statusOn(c, h)
			if !strings.HasPrefix(s.Headline, "n3 waits for its key.") || !says(s, "up --key-file") || says(s, "node remove") || !nodeIn(s, 3).Locked {
				t.Errorf("on %v: %s %q", h.ID, s.Headline, s.Summary)
			}
		}
		if n, all := box.count("worse node/n3"); n != 1 {
			t.Errorf("told %q", all)
		}
		sim.Sleep(time.Minute) // it is switched off
		if s := status(c); !strings.HasPrefix(s.Headline, "n3 is down.") || nodeIn(s, 3).Locked {
			t.Errorf("without notices: %s", s.Headline)
		}

		c.PowerOff(2)
		retry(2)
		s := statusOn(c, c.Host(1))
		if !strings.HasPrefix(s.Headline, "n2 waits for its key, and n3 does not answer.") || !says(s, "n3 was down before") || says(s, "promote") || !nodeIn(s, 2).Locked {
			t.Errorf("without a leader: %s %q", s.Headline, s.Summary)
		}

		succeed(c, os.Rename(key+".away", key))
		c.Start(2)
		c.Start(3)
		c.Settle()
		if s := status(c); nodeIn(s, 2).Locked || says(s, "key") {
			t.Errorf("with the key: %q", s.Summary)
		}
	})
}

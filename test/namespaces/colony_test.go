package namespaces_test

import (
	"cmp"
	"encoding/json"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
)

type machine = localcluster.Machine

// plan says what colony a test wants. Zero means the default.
type plan struct {
	machines int                    // with a store; default 3
	mounts   int                    // further machines that only mount
	diskMiB  int                    // of each image; default 768
	settings func(*config.Config)   // changes every machine's honeyant.toml
	disk     func(m *machine) error // mounts the image; default: through a loop device
	later    int                    // this many of the machines are not started, nor have they joined
	smoke    bool                   // runs with -short, too
	found    bool                   // the machines find out their addresses by themselves
}

func (p plan) options() localcluster.Options {
	o := localcluster.Options{Machines: cmp.Or(p.machines, 3), Clients: p.mounts, Later: p.later,
		Namespaces: true, Detect: p.found, DiskMiB: cmp.Or(p.diskMiB, 768), Attach: p.disk}
	if p.settings != nil {
		o.Prepare = func(m *machine) { m.Configure(p.settings) }
	}
	return o
}

// colony is the machines of one test.
type colony struct {
	*localcluster.Colony
	t *testing.T
}

// newColony starts the machines of p with everything mounted.
func newColony(t *testing.T, p plan) *colony {
	t.Helper()
	if testing.Short() && !p.smoke {
		t.Skip("takes long: run it without -short")
	}
	o := p.options()
	c := &colony{localcluster.Start(t, o), t}
	c.Until(30*time.Second, "all stores to be active", func() bool {
		var stores []api.StoreStatus
		if r, err := c.Machines[0].Call(localcluster.CallLimit, "store", "ls", "--json"); err != nil || json.Unmarshal([]byte(r.Out), &stores) != nil {
			return false
		}
		room := 0
		for _, s := range stores {
			if s.State == "active" && s.AvailableBytes > 0 {
				room++
			}
		}
		return room == o.Machines-o.Later
	})
	c.pass(1500 * time.Millisecond) // by then a heartbeat has told everybody
	return c
}

// sub runs a part of the test.
func (c *colony) sub(name string, part func(t *testing.T)) {
	whole := c.t
	whole.Run(name, func(t *testing.T) {
		c.t, c.T = t, t
		defer func() { c.t, c.T = whole, whole }()
		part(t)
	})
}

// other is the first running machine with a store that is none of these.
func (c *colony) other(than ...*machine) *machine {
	for _, m := range c.Machines {
		out := !m.Running() || !m.Store
		for _, o := range than {
			out = out || o == m
		}
		if !out {
			return m
		}
	}
	c.t.Fatal("no other machine runs")
	return nil
}

// healthy waits until status says that nothing is at risk.
func (c *colony) healthy(ask *machine, limit time.Duration) time.Duration {
	c.t.Helper()
	var last api.Status
	defer func() {
		if c.t.Failed() {
			c.t.Logf("last status: %s %q %+v", last.Health, last.Summary, last.Chunks)
		}
	}()
	return c.Until(limit, "health ok", func() bool {
		s, err := ask.Status()
		if err == nil {
			last = s
		}
		return err == nil && s.Health == "ok" && s.Chunks.UnderReplicated == 0 && s.Heal.Pending == 0
	})
}

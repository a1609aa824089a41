package differential

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

const restartLimit = 2 * time.Minute

// colony is the side under test.
type colony struct {
	*side
	daemons    *localcluster.Colony
	machines   []*localcluster.Machine // by the program's numbers
	restarting *localcluster.Machine
	launched   chan bool
	disturbed  bool // since the machines were numbered
}

func newColony(t *testing.T) *colony {
	if *oneDaemon {
		return newColonyOfOne(t)
	}
	daemons := localcluster.Start(t, localcluster.Options{})
	c := &colony{side: newSide(t), daemons: daemons, disturbed: true}
	// A busy host must not pass for a silent machine, which loses its leases and locks.
	if *patience != "off" {
		c.daemons.Machines[0].OK("patience", *patience)
	}
	t.Cleanup(c.awaitRestart)
	return c
}

// newColonyOfOne cannot run programs with a restart, a reboot or a crash.
func newColonyOfOne(t *testing.T) *colony {
	daemons := localcluster.Start(t, localcluster.Options{Machines: 1})
	c := &colony{side: newSide(t), daemons: daemons}
	m := daemons.Machines[0]
	c.mounts = [machines]string{m.Mount, filepath.Join(daemons.Dir, "m2"), filepath.Join(daemons.Dir, "m3")}
	for _, mount := range c.mounts[1:] {
		c.must(os.Mkdir(mount, 0o755))
		m.OK("mount", mount)
	}
	return c
}

// begin makes the leader machine 1.
func (c *colony) begin() {
	if c.disturbed {
		all := c.daemons.Machines
		leader := slices.Index(all, c.daemons.Leader(all[0]))
		c.machines, c.disturbed = slices.Concat(all[leader:], all[:leader]), false
		for i, m := range c.machines {
			c.mounts[i] = m.Mount
		}
	}
	c.side.begin()
}

// restart ends a daemon by a signal, and starts the next in the background.
func (c *colony) restart(machine int, how syscall.Signal) {
	if c.machines == nil {
		c.t.Fatal("-one_daemon needs programs without restart, reboot and crash")
	}
	c.awaitRestart()
	m := c.machines[machine-1]
	c.restarting, c.launched, c.disturbed = m, make(chan bool, 1), true
	m.Signal(how)
	go func() {
		exited := m.Exited(restartLimit)
		if exited {
			m.Launch()
		}
		c.launched <- exited
	}()
}

// awaitRestart returns when all daemons serve.
func (c *colony) awaitRestart() {
	m := c.restarting
	if m == nil {
		return
	}
	c.restarting = nil
	if !<-c.launched {
		c.t.Fatalf("the daemon of %s did not end within %v", m.Name, restartLimit)
	}
	c.daemons.Until(restartLimit, m.Name+" to be back", func() bool { return m.Voters() == machines })
	m.AwaitMount()
}

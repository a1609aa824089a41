// Package localcluster starts colonies of real daemons for tests and the demo, and makes their
// machines fail.
//
// The machines listen on loopback, or each has a network namespace and may have a disk of its own.
// Every colony has its own directory, addresses and names, so several can run side by side. A
// shell that outlives the test removes all of it, however the test ended.
//
// HONEYANT_BIN names the program; without it, one is built. HONEYANT_KEEP=yes keeps the directory.
package localcluster

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api"
)

// ProgramEnv names the program of colonies whose options name none.
const ProgramEnv = "HONEYANT_BIN"

const (
	startLimit = 2 * time.Minute // for each step of a start: the host may be busy
	endLimit   = 10 * time.Second
)

// T is the part of testing.TB that a colony uses. Methods without an error result call Fatalf.
type T interface {
	Helper()
	Cleanup(func())
	Failed() bool
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Skipf(format string, args ...any)
}

// Options describe a colony. The zero value is three mounted machines on loopback.
type Options struct {
	Machines int    // with a store; default 3
	Clients  int    // further machines without one
	Later    int    // so many of the last machines neither join nor start
	Program  string // of all machines at first
	Capacity string // of each store; default: its whole disk, or 4GiB of the host's
	Memory   string // default 96MiB

	// Dir is a directory for a colony on loopback. Its owner unmounts and removes what is left, so
	// no shell is needed. The daemons get SIGTERM if this process dies.
	Dir    string
	Cancel <-chan struct{} // makes Until fail

	NoMounts   bool     // such a colony on loopback needs no root
	MountFlags []string // for honeyant mount

	// Sessions gives each process a session, and so the same share of the processors however many
	// threads it has (autogroup). Benchmarks need that.
	Sessions bool

	Namespaces bool   // a network namespace for each machine, which network faults need
	Detect     bool   // the machines find their own addresses
	Subnet     string // of the namespaces, without the last number; default 203.0.113
	NAT        int    // so many of the last machines with a store have a router that masquerades

	DiskMiB int // an ext4 image for each machine, which disk faults need
	// Attach mounts the formatted m.Image at m.Disk. Default: through a loop device.
	Attach func(m *Machine) error
	// Prepare runs after init or join, before the machine's first start.
	Prepare func(m *Machine)
}

// Colony is a set of machines. Machine 1 has its files in Dir/n1, its log in Dir/n1.log and its
// mount at Dir/m1.
type Colony struct {
	T        T // may be replaced for a subtest
	Dir      string
	Machines []*Machine

	options Options
	line    *os.File     // the tap of Delay
	oneWay  atomic.Int64 // a time.Duration
}

// Start makes a colony, and returns when it is whole and has its stores and mounts.
func Start(t T, o Options) *Colony {
	t.Helper()
	c := New(t, o)
	c.Found()
	return c
}

// New makes the machines, but runs nothing on them. It skips the test if the host lacks something.
func New(t T, o Options) *Colony {
	t.Helper()
	if err := o.Check(); err != nil {
		t.Skipf("%v", err)
	}
	o.Machines = cmp.Or(o.Machines, 3)
	c := &Colony{T: t, Dir: o.Dir, options: o}
	var err error
	sweep := func() error { return nil }
	if c.Dir == "" {
		c.Dir, err = os.MkdirTemp("", "honeyant-colony-")
		c.Must(err)
		c.Must(os.Chmod(c.Dir, 0o755)) // tests change users
		sweep, err = c.guard()
		c.Must(err)
	}
	t.Cleanup(func() {
		c.T = t
		c.end()
		c.line.Close() // if any; the daemons needed it to say goodbye
		if err := sweep(); err != nil {
			t.Errorf("removing the colony in %s: %v", c.Dir, err)
		}
	})
	program := cmp.Or(o.Program, os.Getenv(ProgramEnv))
	if program == "" {
		program, err = Build(c.Dir)
		c.Must(err)
	}
	for i := range o.Machines + o.Clients {
		c.Machines = append(c.Machines, c.newMachine(i, program))
	}
	c.Must(c.connect())
	return c
}

// Check says what the host lacks for such a colony.
func (o Options) Check() error {
	var tools, devices []string
	if !o.NoMounts {
		devices = append(devices, "/dev/fuse")
	}
	if o.Namespaces {
		tools = append(tools, "ip", "nsenter")
	}
	if o.NAT > 0 {
		tools = append(tools, "nft")
	}
	if o.DiskMiB > 0 {
		tools, devices = append(tools, "losetup", "mkfs.ext4", "fsfreeze"), append(devices, "/dev/loop-control")
	}
	if len(tools)+len(devices) > 0 && os.Geteuid() != 0 {
		return errors.New("needs root")
	}
	for _, device := range devices {
		f, err := os.OpenFile(device, os.O_RDWR, 0)
		if err != nil {
			return fmt.Errorf("needs %s: %w", device, err)
		}
		f.Close()
	}
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("needs the program %s", tool)
		}
	}
	return nil
}

// Build compiles the program of this tree into dir.
func Build(dir string) (program string, err error) {
	program = filepath.Join(dir, "honeyant")
	return program, Run("go", "build", "-ldflags=-s", "-o", program, "github.com/honeyant/honeyant/cmd/honeyant")
}

// Found runs init on the first machine and join on the others, and waits as Start does.
func (c *Colony) Found() {
	c.T.Helper()
	present := c.Machines[:len(c.Machines)-c.options.Later]
	first, stores := present[0], min(len(present), c.options.Machines)
	invitation := first.Init()
	for _, m := range present[1:] {
		m.Join(invitation)
	}
	if !c.options.NoMounts {
		for _, m := range present {
			m.OK(append([]string{"mount", m.Mount}, c.options.MountFlags...)...)
		}
	}
	c.Await(first, IsWhole, stores)
	c.Until(startLimit, "all stores to have room", func() bool {
		s, _ := first.Status()
		roomy := 0
		for _, n := range s.Nodes {
			if n.AvailableBytes > 0 {
				roomy++
			}
		}
		return roomy == stores
	})
}

// Await waits until ask's status shows a state of ready.go for so many machines.
func (c *Colony) Await(ask *Machine, state func(*api.Status, int) error, machines int) (s api.Status) {
	c.T.Helper()
	var lack error
	defer func() {
		if lack != nil {
			c.T.Logf("%s: %v", ask.Name, lack)
		}
	}()
	c.Until(startLimit, "the colony to be ready", func() bool {
		s, lack = ask.Status()
		if lack == nil {
			lack = state(&s, machines)
		}
		if lack != nil && !ask.Running() {
			c.T.Fatalf("the daemon of %s has ended", ask.Name)
		}
		return lack == nil
	})
	return s
}

// Leader waits until ask knows a leader, and returns it.
func (c *Colony) Leader(ask *Machine) (leader *Machine) {
	c.T.Helper()
	const limit = 20 * time.Second
	c.Until(limit, "a leader", func() bool {
		s, _ := ask.Status()
		for _, n := range s.Nodes {
			for _, m := range c.Machines {
				if n.Leader && n.Name == m.Name {
					leader = m
				}
			}
		}
		return leader != nil
	})
	return leader
}

// Until polls ready, and returns how long that took. It fails the test after limit.
func (c *Colony) Until(limit time.Duration, what string, ready func() bool) time.Duration {
	c.T.Helper()
	began := time.Now()
	for !ready() {
		if time.Since(began) > limit {
			c.T.Fatalf("waited %s in vain for %s", limit, what)
		}
		select {
		case <-c.options.Cancel:
			c.T.Fatalf("interrupted while waiting for %s", what)
		case <-time.After(100 * time.Millisecond):
		}
	}
	return time.Since(began)
}

// Must fails the test on an error.
func (c *Colony) Must(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatalf("%v", err)
	}
}

// end stops the daemons. A daemon that ignores SIGTERM fails the test.
func (c *Colony) end() {
	for _, m := range c.Machines {
		m.release()
	}
	for _, m := range c.Machines {
		m.Signal(syscall.SIGTERM)
	}
	for _, m := range c.Machines {
		if !m.Exited(endLimit) {
			c.T.Errorf("the daemon of %s did not end within %s of SIGTERM; its log has its goroutines", m.Name, endLimit)
			m.Signal(syscall.SIGQUIT)
			m.Exited(time.Second)
		}
	}
	if c.T.Failed() {
		for _, m := range c.Machines {
			c.T.Logf("log of %s:\n%s", m.Name, tail(m.Log, 40))
		}
	}
}

func tail(path string, lines int) string {
	raw, _ := os.ReadFile(path)
	all := strings.Split(strings.TrimRight(string(raw), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// Run runs a program of the host. The error includes its output.
func Run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

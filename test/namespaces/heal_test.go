package namespaces_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// quick makes a silent machine count as gone after seconds.
func quick(cfg *config.Config) {
	cfg.DownAfter, cfg.OutAfter, cfg.CallDeadline = 3*time.Second, 10*time.Second, 6*time.Second
}

// fsck is what the check of metadata against stores says, and its exit code.
func fsck(m *machine) (r api.FsckReport, code int) {
	m.Colony.T.Helper()
	code = m.JSON(&r, "fsck").Code
	return r, code
}

// TestHeal: what a dead machine held is made anew; when it is back, what is too much goes;
// then a machine is drained and removed.
func TestHeal(t *testing.T) {
	c := newColony(t, plan{settings: quick})
	first, victim := c.Machines[0], c.Machines[2]
	w := tree(first, "heal", 60, 1<<20)
	c.sub("out", func(t *testing.T) {
		victim.Kill()
		c.Until(20*time.Second, "status to say that it is out", func() bool { return c.state(first, victim) == "out" })
		says(first, "copies are being recreated")
		took := c.Until(60*time.Second, "the heal", func() bool {
			s, err := first.Status()
			return err == nil && s.Chunks.UnderReplicated == 0 && s.Heal.Pending == 0
		})
		t.Logf("60 MB on three machines were healed %s after the machine was out", took.Round(100*time.Millisecond))
		for name := range w.sums {
			if copies := c.copies(first, name); copies[victim.Name] > 0 && copies["n1"]+copies["n2"] < 2 {
				t.Fatalf("%s has the copies %v", name, copies)
			}
		}
	})
	c.sub("back", func(t *testing.T) {
		victim.Start()
		var r api.FsckReport
		took := c.Until(90*time.Second, "the surplus to be dropped", func() bool {
			r, _ = fsck(first)
			return r.Replicas == 2*r.Chunks
		})
		t.Logf("the surplus was dropped %s after the machine was back: %+v", took.Round(100*time.Millisecond), r)
		c.healthy(first, 60*time.Second)
		w.whole(t, victim)
	})
	c.sub("drain and remove", func(t *testing.T) {
		began := time.Now()
		r := first.OK("node", "drain", victim.Name, "--yes")
		if !strings.Contains(r.Out, "may be removed and deleted") {
			t.Errorf("drain ends with %q", r.Out)
		}
		t.Logf("drained in %s", time.Since(began).Round(100*time.Millisecond))
		c.removed(victim)
		w.whole(t, c.Machines[1])
		c.Until(20*time.Second, "a removed machine to be refused", func() bool {
			_, err := os.ReadFile(filepath.Join(victim.Mount, "heal", "f00000"))
			return err != nil
		})
		if s, err := first.Status(); err != nil || len(s.Nodes) != 2 {
			t.Errorf("status lists %+v, %v", s.Nodes, err)
		}
	})
}

// removed removes a machine; the leader itself asks for another try.
func (c *colony) removed(victim *machine) {
	c.t.Helper()
	c.Until(30*time.Second, "the removal of "+victim.Name, func() bool {
		r, err := c.other(victim).Call(localcluster.CallLimit, "node", "remove", victim.Name, "--yes")
		return err == nil && r.Code == 0
	})
}

// copies counts the good copies of a file's chunks on each machine, the least of any chunk first.
func (c *colony) copies(ask *machine, name string) map[string]int {
	c.t.Helper()
	var why api.WhyReport
	ask.JSON(&why, "why", filepath.Join(ask.Mount, name))
	on := map[string]int{}
	for _, chunk := range why.Chunks {
		for _, r := range chunk.Replicas {
			if r.State == "ok" {
				on[r.Node]++
			}
		}
	}
	return on
}

// TestTwoMachines: a second machine raises the copies from one to two and mirrors the metadata;
// after the death of the first, a person promotes it and everything acknowledged is there.
func TestTwoMachines(t *testing.T) {
	c := newColony(t, plan{machines: 2, later: 1, settings: quick})
	one, two := c.Machines[0], c.Machines[1]
	alone := tree(one, "alone", 20, 1<<20)
	c.sub("join", func(t *testing.T) {
		var reply struct {
			Join api.Join `json:"join"`
		}
		one.JSON(&reply, "token", "create")
		two.Join(reply.Join)
		two.OK("mount", two.Mount)
		took := c.Until(60*time.Second, "two copies of everything", func() bool {
			for name := range alone.sums {
				if on := c.copies(one, name); on["n1"] == 0 || on["n2"] == 0 {
					return false
				}
			}
			return true
		})
		t.Logf("20 MB had two copies %s after the join", took.Round(100*time.Millisecond))
		c.healthy(one, 60*time.Second)
		alone.whole(t, two)
		if one.Voters() != 1 {
			t.Errorf("two machines have %d voters", one.Voters())
		}
	})
	both := startTraffic(one, "both", 512<<10)
	both.progress(c, 30*time.Second)
	c.sub("promote", func(t *testing.T) {
		one.Kill()
		both.end(t)
		began := time.Now()
		var err error
		c.Until(10*time.Second, "leases to end, by which it answers from memory", func() bool {
			_, err = os.Stat(filepath.Join(two.Mount, "alone"))
			return err != nil
		})
		var errno syscall.Errno
		if !errors.As(err, &errno) || time.Since(began) > 10*time.Second {
			t.Errorf("a call without a quorum answers %v after %s", err, time.Since(began))
		}
		says(two, "No file can be opened or changed")
		two.Stop()
		r := two.OK("node", "promote", "--yes")
		t.Logf("promote says: %s%s", r.Out, r.Errs)
		two.Start()
		two.AwaitMount()
		c.Until(30*time.Second, "the promoted machine to lead", func() bool { s, _ := two.Status(); return s.Leader != "" })
		alone.whole(t, two)
		both.whole(t, two)
		// A leader without its mirror waits 10 s for it (rule 3), longer than calls wait here.
		c.Until(20*time.Second, "the promoted machine to go on alone", func() bool {
			return os.MkdirAll(filepath.Join(two.Mount, "goes-on"), 0o755) == nil
		})
		after := tree(two, "after", 10, 100_000)
		after.whole(t, two)
	})
	c.sub("the first comes back", func(t *testing.T) {
		one.Launch()
		c.pass(5 * time.Second)
		if _, err := os.ReadFile(filepath.Join(one.Mount, "after", "f00000")); err == nil {
			t.Log("the first machine has joined again and sees what the second did")
		} else if s, err := one.Status(); err == nil && s.Leader == "n1" {
			t.Errorf("the first machine leads beside the promoted one: %+v", s)
		}
		check(t, os.WriteFile(filepath.Join(two.Mount, "still"), []byte("here"), 0o644))
	})
}

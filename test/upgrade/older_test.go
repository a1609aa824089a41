// This file tests colonies of the releases before 0.8.0, whose machines must all stop for an
// upgrade.

package upgrade_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/released"
)

func needOlder(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds the older releases: make suite NAME=older")
	}
}

func stopAll(machines ...*machine) {
	for _, m := range machines {
		m.Signal(syscall.SIGTERM)
	}
	for _, m := range machines {
		if !m.Exited(patience) {
			m.Colony.T.Fatalf("the daemon of %s does not end", m.Name)
		}
	}
}

func startAll(program string, machines ...*machine) {
	for _, m := range machines {
		m.Program = program
		m.Launch()
	}
	for _, m := range machines {
		awaitLeader(m)
	}
}

func awaitLeader(m *machine) {
	until(m, "it has a leader", func() error {
		s, err := m.Status()
		if err == nil && s.Leader == "" {
			return fmt.Errorf("the status is %q", s.Headline)
		}
		return err
	})
}

// replaceAlone gives one machine this program, and checks that it waits and says why.
func replaceAlone(t *testing.T, m *machine) {
	t.Helper()
	m.Stop()
	m.Program = present(t)
	m.Launch()
	for _, command := range []string{"status", "doctor"} {
		until(m, command+" tells what to do", func() error {
			r, err := m.Call(localcluster.CallLimit, command)
			if r.Code == 0 || !strings.Contains(strings.Join(strings.Fields(r.Out+r.Errs), " "), "or put the older version back here") {
				return fmt.Errorf("%+v, %v", r, err)
			}
			return nil
		})
	}
}

// olderColony is three machines with files that they have acknowledged.
func olderColony(t *testing.T, commit string, clients int) (*localcluster.Colony, *load) {
	needOlder(t)
	c := localcluster.Start(t, localcluster.Options{Program: released.Program(t, commit), Clients: clients, NoMounts: true})
	whole(c.Machines[0])
	return c, workAWhile(t, c.Machines)
}

func workAWhile(t *testing.T, machines []*machine) *load {
	l := work(t, machines)
	until(machines[0], "there are files", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.files) < 20 || len(l.count) == 0 {
			return fmt.Errorf("%d files, %d counts", len(l.files), len(l.count))
		}
		return nil
	})
	l.end()
	return l
}

func wantLevel(t *testing.T, m *machine, want wire.Level) {
	t.Helper()
	if got := level(m); got != want {
		t.Fatalf("%s has level %d, want %d", m.Name, got, want)
	}
}

// One machine gets this program too early, and then all others follow.
func TestOlderColoniesUpgradeAsAWhole(t *testing.T) {
	for _, r := range released.All[:wire.Oldest-1] {
		t.Run(r.Version, func(t *testing.T) {
			c, l := olderColony(t, r.Commit, 1)
			one := c.Machines[0]
			replaceAlone(t, one)
			stopAll(c.Machines[1:]...)
			startAll(present(t), c.Machines[1:]...)
			awaitLeader(one)
			wantLevel(t, one, wire.Oldest)
			l.check(c.Machines)
			finish(one)
			l.check(c.Machines)
			agree(c)
		})
	}
}

func TestOlderPeersGoOnBesideAMachineThatWaits(t *testing.T) {
	needOlder(t)
	c := localcluster.Start(t, localcluster.Options{Program: released.Program(t, released.Level7), NoMounts: true})
	whole(c.Machines[0])
	leader := c.Leader(c.Machines[0])
	var others []*machine
	for _, m := range c.Machines {
		if m != leader {
			others = append(others, m)
		}
	}
	old := leader.Program
	replaceAlone(t, leader)
	awaitOtherLeader(others[0], leader)
	l := workAWhile(t, others)
	wantLevel(t, others[0], wire.Seventh)

	replaceAlone(t, others[0]) // a majority waits for the last one
	stopAll(leader, others[0])
	startAll(old, leader, others[0])
	whole(leader)
	wantLevel(t, leader, wire.Seventh)
	l.check(c.Machines)
}

func TestOlderColonyUpgradesWithoutADeadMachine(t *testing.T) {
	c, l := olderColony(t, released.Level7, 0)
	one, dead := c.Machines[0], c.Machines[2]
	one.OK("upgrade", "--hold")
	whole(one)
	dead.Kill()
	stopAll(c.Machines[:2]...)
	startAll(present(t), c.Machines[:2]...)
	wantLevel(t, one, wire.Oldest)
	l.check(c.Machines[:2])

	r, err := dead.Call(localcluster.CallLimit, "serve")
	if err != nil || r.Code == 0 || !strings.Contains(r.Errs, "install the version that the other machines run") {
		t.Errorf("it returns with its old program: %+v, %v", r, err)
	}
	startAll(present(t), dead)
	whole(dead)
	l.check(c.Machines)
	agree(c)
}

func TestOlderBackupIsRestoredWithoutTheOtherVoters(t *testing.T) {
	c, _ := olderColony(t, released.Level7, 0)
	one := c.Machines[0]
	until(one, "the backup is made", func() error {
		r, err := one.Call(localcluster.CallLimit, "backup", "now")
		if r.Code != 0 {
			return fmt.Errorf("%+v", r)
		}
		return err
	})
	stopAll(c.Machines...)
	for _, m := range c.Machines {
		m.Erase("raft", "meta")
	}
	one.Program = present(t)
	one.OK("backup", "restore", "--yes")
	for range 2 {
		startAll(one.Program, one)
		wantLevel(t, one, wire.Oldest)
		one.Crash()
	}
	startAll(one.Program, c.Machines...)
	whole(one)
}

// A colony that runs 0.8.0 below level 8 is an older one, until it finishes that upgrade.
func TestOlderLevelUnderTheProgramOf080(t *testing.T) {
	c, l := olderColony(t, released.Level7, 0)
	c.Machines[0].OK("upgrade", "--hold")
	roll(c, released.Program(t, released.Level8), (*machine).Stop, func(*machine) {})
	early, other := c.Machines[0], c.Machines[1]
	if c.Leader(other) == early {
		early, other = other, early
	}
	replaceAlone(t, early)
	wantLevel(t, other, wire.Seventh)
	other.OK("upgrade", "--finish")
	awaitLeader(early)
	wantLevel(t, early, wire.Eighth)
	l.check(c.Machines)
}

func TestOlderProgramsAreRefused(t *testing.T) {
	needOlder(t)
	checkRefused(t, released.All[:wire.Newest-2])
}

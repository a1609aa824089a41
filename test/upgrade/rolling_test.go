package upgrade_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/released"
)

// Machines of the last release are upgraded one by one, go back, and are upgraded again, while
// programs work on all of them. The leader is always the last, so each version leads machines of
// the other. Then the colony's formats follow.
func TestRollingUpgrade(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes: make suite NAME=upgrade")
	}
	r := released.Previous()
	c := localcluster.Start(t, localcluster.Options{Program: released.Program(t, r.Commit)})
	whole(c.Machines[0])
	u := startUsers(c)
	upgradeAll(t, c, r.Level, hangUp, (*machine).Crash, u.check)
	u.finish()
}

// upgradeAll ends the daemons with stop, but those of the release the second time with again. It
// calls check after each start.
func upgradeAll(t *testing.T, c *localcluster.Colony, from wire.Level, stop, again func(*machine), check func()) {
	one := c.Machines[0]
	old, now := one.Program, present(t)
	whole(one)
	l := work(t, c.Machines)

	held := false
	roll(c, now, stop, func(m *machine) {
		check()
		if !held {
			want := "runs released"
			if from == wire.Newest { // no level has been opened since the release
				want = "New ones will be held back"
			}
			if out := m.OK("upgrade", "--hold").Out; !strings.Contains(out, want) {
				t.Errorf("with an old leader: %s", out)
			}
		}
		held = true
	})
	l.check(c.Machines)
	if got, out := level(one), one.OK("upgrade").Out; got != from || !strings.Contains(out, "held back") {
		t.Errorf("level %d: %s", got, out)
	}
	agree(c) // on what the release has written
	checked := func(*machine) { check() }
	roll(c, old, stop, checked)
	l.check(c.Machines)
	roll(c, now, again, checked)
	finish(c.Machines[2])
	roll(c, now, stop, checked) // what is written now is read after a restart, too
	l.end()
	l.check(c.Machines)
	one.OK("fsck")
	agree(c)
}

// roll replaces the program of each machine, that of the leader last.
func roll(c *localcluster.Colony, program string, end, started func(*machine)) {
	c.T.Helper()
	whole(c.Machines[0])
	leader := c.Leader(c.Machines[0])
	others := slices.DeleteFunc(slices.Clone(c.Machines), func(m *machine) bool { return m == leader })
	for _, m := range append(others, leader) {
		began := time.Now()
		end(m)
		m.Program = program
		m.Start()
		s := whole(m)
		c.T.Logf("%s runs %.8s after %.1f s; %s leads", m.Name, filepath.Base(program), time.Since(began).Seconds(), s.Leader)
		started(m)
	}
}

// A released program is started where the formats are newer, and joins there: it has to say what
// to do.
func TestOldProgramIsRefused(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds a released program: make suite NAME=upgrade")
	}
	checkRefused(t, released.All[wire.Newest-2:wire.Newest-1])
}

func checkRefused(t *testing.T, older []released.Release) {
	c := localcluster.Start(t, localcluster.Options{Program: present(t), Machines: 3 + len(older), Later: len(older), NoMounts: true})
	one, m := c.Machines[0], c.Machines[1]
	whole(one)
	finish(one)
	whole(one)
	catchUp(m, one)
	m.Stop()
	refused := func(m *machine, says string, args ...string) {
		t.Helper()
		if r, err := m.Call(localcluster.CallLimit, args...); err != nil || r.Code == 0 || !strings.Contains(r.Errs, says) {
			t.Errorf("%s %s: %+v, %v", m.Program, args[0], r, err)
		}
	}
	for i, r := range older {
		newcomer := c.Machines[3+i]
		m.Program = released.Program(t, r.Commit)
		newcomer.Program = m.Program
		refused(m, "install a newer one", "serve")
		var made struct{ Join api.Join }
		one.JSON(&made, "token", "create")
		refused(newcomer, "install the version that the other machines run",
			"join", made.Join.Address, "--token", made.Join.Token, "--listen", newcomer.Address, "--advertise", newcomer.Address, "--capacity", "1GiB")
	}
	m.Program = one.Program // the attempts have done no harm
	m.Start()
	whole(m)
}

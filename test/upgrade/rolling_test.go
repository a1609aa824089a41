package upgrade_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/admin"
)

// Machines of the first release are upgraded one by one, go back, and are upgraded again, while
// programs work on all of them. The leader is always the last, so each version leads machines of
// the other. Then the colony's formats follow.
func TestRollingUpgrade(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes: make upgrade")
	}
	old, now := releasedProgram(t, released), presentProgram(t)
	machines := newMachines(t, 3)
	found(t, old, machines)
	began := time.Now()
	machines[0].whole(3)
	t.Logf("the colony is whole after %.1f s", time.Since(began).Seconds())
	l := work(t, machines)

	first := roll(t, machines, now, func(m *machine) {
		if out, err := m.say("upgrade", "--hold"); err != nil || !strings.Contains(out, "an older version") {
			t.Errorf("with an old leader: %s, %v", out, err)
		}
	})
	l.check(machines)
	if out, err := first.say("upgrade"); err != nil || !strings.Contains(out, "held back") {
		t.Errorf("%s, %v", out, err)
	}
	roll(t, machines, old, nil)
	l.check(machines)
	roll(t, machines, now, nil)
	if out, err := machines[2].say("upgrade", "--finish"); err != nil {
		t.Errorf("%s, %v", out, err)
	}
	began = time.Now()
	machines[0].usesAll()
	t.Logf("all formats are used after %.1f s", time.Since(began).Seconds())
	for _, m := range machines { // what is written now is read after a restart, too
		m.stop()
		m.start(now)
		m.whole(3)
	}
	l.end()
	l.check(machines)
	t.Logf("and checked after %.1f s", time.Since(began).Seconds())
	if out, err := machines[0].say("fsck"); err != nil {
		t.Errorf("fsck: %s, %v", out, err)
	}
}

// usesAll waits until all formats are in force that the machines know.
func (m *machine) usesAll() {
	m.t.Helper()
	m.until("all formats are used", func() error {
		out, err := m.say("upgrade")
		if err == nil && !strings.Contains(out, "nothing to do") {
			err = errors.New(out)
		}
		return err
	})
}

// roll replaces the program of each machine, that of the leader last, and calls begun with the
// first one.
func roll(t *testing.T, machines []*machine, program string, begun func(*machine)) (first *machine) {
	t.Helper()
	leader := machines[0].whole(len(machines)).Leader
	order := slices.Clone(machines)
	slices.SortStableFunc(order, func(a, b *machine) int {
		switch leader {
		case a.name:
			return 1
		case b.name:
			return -1
		}
		return 0
	})
	for n, m := range order {
		began := time.Now()
		m.stop()
		m.start(program)
		s := m.whole(len(machines))
		t.Logf("%s is upgraded after %.1f s; %s leads, %d of %d machines have the program", m.name, time.Since(began).Seconds(), s.Leader, n+1, len(order))
		if n == 0 && begun != nil {
			begun(m)
		}
	}
	return order[0]
}

// The released program is started where the formats are newer, and joins there: it has to say what
// to do.
func TestOldProgramIsRefused(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds two programs: make upgrade")
	}
	program, now := releasedProgram(t, released), presentProgram(t)
	machines := newMachines(t, 3)
	found(t, now, machines)
	machines[0].whole(3)
	if out, err := machines[0].say("upgrade", "--finish"); err != nil {
		t.Fatalf("%s, %v", out, err)
	}
	machines[0].usesAll()
	machines[0].whole(3)
	m := machines[1]
	m.knows(machines[0])
	m.stop()
	m.program = program
	out, err := m.say("serve")
	if err == nil || !strings.Contains(out, "install a newer one") {
		t.Errorf("the old program says: %s, %v", out, err)
	}

	var made struct{ Join admin.Join }
	if out, err = machines[0].say("token", "create", "--json"); err == nil {
		err = json.Unmarshal([]byte(out), &made)
	}
	if err != nil {
		t.Fatalf("%s, %v", out, err)
	}
	newcomer := newMachines(t, 1)[0]
	newcomer.program = program
	out, err = newcomer.say(append([]string{"join", made.Join.Address, "--token", made.Join.Token}, newcomer.place()...)...)
	if err == nil || !strings.Contains(out, "install the version that the other machines run") {
		t.Errorf("the old program joins: %s, %v", out, err)
	}
}

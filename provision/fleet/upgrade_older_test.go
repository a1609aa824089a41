// This file tests the upgrade of a colony whose machines must all stop.

package fleet

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestAnOlderColonyStopsAsAWhole(t *testing.T) {
	_, machines := newMachines(t, "one", "two", "three")
	o := options(t, machines)
	o.Hosts = o.Hosts[:2]
	if _, err := Up(t.Context(), o, Plan{Mount: "/srv/colony"}); err != nil {
		t.Fatal(err)
	}
	newcomer, machines := machines[2], machines[:2]
	for _, m := range machines {
		m.write(older, "")
	}
	o.Program = newerProgram(t, o)
	with := func(hosts ...string) Options {
		other := o
		other.Hosts = hosts
		return other
	}
	if _, err := Up(t.Context(), with("one", "three"), Plan{}); !errors.Is(err, honeyant.NotPermitted) || newcomer.has(member) {
		t.Errorf("a machine of this version joins: %v", err)
	}

	agree := Change{AgreeToStop: func(string) error { return nil }}
	decline := Change{AgreeToStop: func(notice string) error { return errors.New(notice) }}
	daemon := machines[0].read(pidFile)
	for _, c := range []struct {
		o      Options
		change Change
		want   string
	}{
		{with("one"), agree, "you have not named two"},
		{with("one", "two", "gone"), agree, "nothing was changed"},
		{o, decline, "no way back"},
		{o, Change{}, "would have to stop"},
	} {
		if _, err := Upgrade(t.Context(), c.o, c.change); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("want %q, got %v", c.want, err)
		}
		if got := versions(t, machines); got != "old old " || machines[0].read(pidFile) != daemon || machines[0].has("usr/local/bin/honeyant.new") {
			t.Fatalf("after %q they run %s, or one was touched", c.want, got)
		}
	}

	for _, step := range []string{"honeyant 'stop'", "honeyant 'install'"} {
		machines[1].write(hangsUp, step)
		if _, err := Upgrade(t.Context(), o, agree); err == nil || !strings.Contains(err.Error(), "run the command again") {
			t.Errorf("interrupted after %q: %v", step, err)
		}
		if machines[0].runs() || machines[1].runs() {
			t.Errorf("interrupted after %q, a daemon runs", step)
		}
	}
	if err := os.Remove(machines[1].at(hangsUp)); err != nil {
		t.Fatal(err)
	}
	if _, err := Upgrade(t.Context(), o, agree); err != nil {
		t.Fatal(err)
	}
	if got := versions(t, machines); got != "new new " {
		t.Errorf("they run %s", got)
	}
	if _, err := Upgrade(t.Context(), o, Change{Back: true}); !errors.Is(err, honeyant.NotPermitted) {
		t.Errorf("back to the older version: %v", err)
	}
}

func TestAnOlderColonyKeepsItsWritesAndGetsItsGateway(t *testing.T) {
	_, machines := newMachines(t, "one")
	m, plain := machines[0], options(t, machines)
	var said strings.Builder
	if _, err := Up(t.Context(), withGateway(t, plain, &said), Plan{Mount: "/srv/colony", Gateway: true}); err != nil {
		t.Fatal(err)
	}
	m.write(older, "")
	m.write(serving, "old")
	m.write(unstored, "text")
	m.write(lostChunk, "")
	plain.Program = newerProgram(t, plain)
	both := withGateway(t, plain, &said)
	plain.Say = both.Say
	agree, daemon := Change{AgreeToStop: func(string) error { return nil }}, m.read(pidFile)

	for want, o := range map[string]Options{"its gateway must be upgraded too": plain, "writes that are not stored yet": both} {
		said.Reset()
		if _, err := Upgrade(t.Context(), o, agree); err == nil || !strings.Contains(said.String(), want) {
			t.Errorf("want %q, got %v:\n%s", want, err, &said)
		}
		if !m.runsOld() || m.read(pidFile) != daemon {
			t.Fatalf("the daemon was stopped in spite of %q", want)
		}
	}

	m.write(unstored, "")
	said.Reset()
	if _, err := Upgrade(t.Context(), both, agree); err != nil || m.read(serving) != "new" || !strings.Contains(said.String(), "too few copies") {
		t.Errorf("with a lost chunk the %s gateway serves: %v\n%s", m.read(serving), err, &said)
	}
	if !m.has(finished) {
		t.Error("the new formats are held back, though there is no way back")
	}
}

func TestADaemonThatWaitsIsNotStarted(t *testing.T) {
	_, machines := newMachines(t, "one")
	o := options(t, machines)
	if _, err := Up(t.Context(), o, Plan{}); err != nil {
		t.Fatal(err)
	}
	machines[0].write(waiting, "")
	var said strings.Builder
	o.Say = func(_, text string) { said.WriteString(text + "\n") }
	_, err := Upgrade(t.Context(), o, Change{Back: true})
	if text := said.String(); err == nil || strings.Contains(text, "does not run") || !strings.Contains(text, "install the older program there") {
		t.Errorf("%v:\n%s", err, text)
	}
}

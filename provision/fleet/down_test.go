package fleet

import (
	"errors"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

// seen returns a machine that sees a colony of voters a, b, c and so on. Capitals are down.
func seen(self, nodes, leader string) *host {
	h := &host{name: self, facts: facts{member: true, hostname: self}, view: api.Status{Cluster: "c", Self: self, Leader: leader}}
	for _, r := range nodes {
		id := strings.ToLower(string(r))
		n := api.NodeStatus{ID: id, Name: id, State: "down", Voter: true}
		if id == string(r) {
			n.State, n.LastHeartbeatOK = "up", true
		}
		h.view.Nodes = append(h.view.Nodes, n)
	}
	return h
}

func TestDownSaysWhatItCosts(t *testing.T) {
	mute := &host{name: "c", facts: facts{member: true, hostname: "c"}}
	for name, c := range map[string]struct {
		hosts              []*host
		leave, says, never string
		needsForce         bool
	}{
		"one of four":         {[]*host{seen("a", "abcd", "b")}, "a", "will leave", "fail-over", false},
		"one of three":        {[]*host{seen("a", "abc", "b")}, "a", "ends fail-over", "LOST", false},
		"one of two":          {[]*host{seen("a", "ab", "a")}, "a", "One machine remains", "fail-over", false},
		"all":                 {[]*host{seen("a", "ab", "a"), seen("b", "ab", "a")}, "", "ALL ITS FILES", "remains", true},
		"all, one is mute":    {[]*host{seen("a", "abC", "a"), seen("b", "abC", "a"), mute}, "", "ALL ITS FILES", "remains", true},
		"all that run":        {[]*host{seen("a", "abC", "a"), seen("b", "abC", "a")}, "", "other machines are down", "ALL ITS FILES", true},
		"no leader":           {[]*host{seen("a", "aBC", "")}, "", "node remove a", "cannot elect", true},
		"most voters":         {[]*host{seen("a", "abcDE", ""), seen("b", "abcDE", ""), seen("c", "abcDE", "")}, "", "cannot elect", "ALL ITS FILES", true},
		"one is cut off":      {[]*host{seen("a", "aBCD", ""), seen("b", "Abcd", "b")}, "b", "reaches no metadata leader", "was removed", true},
		"one has been ousted": {[]*host{seen("a", "aBCD", ""), seen("b", "bcd", "b")}, "b", "a was removed", "node remove", true},
	} {
		f := &fleet{hosts: c.hosts}
		f.findRemoved()
		p := f.planDown(map[*host]error{mute: errors.New("it does not start")})
		text := strings.Join(p.costs, "\n")
		if names(p.leave) != c.leave || len(p.leave)+len(p.abandon) != len(c.hosts) || len(p.refusal) > 0 != c.needsForce || !strings.Contains(text, c.says) || strings.Contains(text, c.never) {
			t.Errorf("%s: %q leave, %q are abandoned, refusal %q:\n%s", name, names(p.leave), names(p.abandon), p.refusal, text)
		}
	}
}

func TestDownWaitsOnlyForWhatTheMachineIsNeededFor(t *testing.T) {
	for key, want := range map[string]string{
		"chunks/lost": "", "loss/write": "", "far/s3": "", "failing/s1/n1": "", "unfit/n1": "",
		"node/n2": "wait", "chunks/short": "wait", "metadata/spare": "wait", "copies/photos": "refuse", "copies/n1": "refuse",
	} {
		s := &api.Status{Self: "n1", Health: "degraded", Heal: api.HealStatus{Current: true}, Findings: []api.Finding{{Key: key, Effect: "weaker", Title: "Trouble."}}}
		if why, lasting := needs(s); why != "" != (want != "") || lasting != (want == "refuse") {
			t.Errorf("%s: %q, lasting %t", key, why, lasting)
		}
	}
}

// One colony goes through all of it, since making one is slow.
func TestUpAndDownInAnUnhealthyColony(t *testing.T) {
	root, machines := newMachines(t, "one", "two", "three")
	one, two, three := machines[0], machines[1], machines[2]
	all := options(t, machines)
	said := record(&all)
	only := func(m fakeMachine) Options { o := all; o.Hosts = []string{m.name()}; return o }
	mend := func(m fakeMachine, path string) {
		if err := os.Remove(m.at(path)); err != nil {
			t.Fatal(err)
		}
	}
	one.write(trouble, "chunks/lost")
	if s, err := Up(t.Context(), all, Plan{}); err != nil || s.Health != "critical" || strings.Contains(said.String(), "still waiting:") {
		t.Fatalf("up with a lost file: %v, %s", err, s.Health)
	}

	// Its program is too old to learn that it was removed.
	three.write(ousted, "")
	o := all
	o.Hosts = []string{"three", "one"}
	if s, err := Up(t.Context(), o, Plan{}); err != nil || len(s.Nodes) != 3 || !three.has(setAside) {
		t.Fatalf("up with a removed machine: %v, %+v", err, s.Nodes)
	}

	before := files(t, root)
	no := errors.New("no")
	o.Hosts, o.Confirm = all.Hosts, func(string) error { return no }
	if err := Down(t.Context(), o, true); !errors.Is(err, no) || !maps.Equal(before, files(t, root)) {
		t.Fatalf("without consent: %v", err)
	}

	three.write("local data", "the wiki")
	o = only(three)
	if err := Down(t.Context(), o, false); err == nil || !strings.Contains(err.Error(), "add --force") || three.has(draining) || !three.has(cert) {
		t.Fatalf("with a service's local data, and without force: %v", err)
	}
	o.Confirm = func(cost string) error { return map[string]error{"the wiki": no}[cost] }
	if err := Down(t.Context(), o, true); !errors.Is(err, no) || three.has(draining) || !three.has(cert) {
		t.Fatalf("with a service's local data: %v", err)
	}
	mend(three, "local data")

	three.write("fails/node drain", "no room")
	three.write("refuses/node remove", "the words of a refusal do not matter")
	if err := Down(t.Context(), only(three), true); err == nil || !strings.Contains(err.Error(), "node remove three --force") || !three.has(cert) {
		t.Fatalf("with the last copy of a file: %v", err)
	}
	mend(three, "fails/node drain")
	three.write("filled again", "a chunk is left")
	if err := Down(t.Context(), only(three), true); err == nil || !strings.Contains(err.Error(), "a chunk is left") || !three.has(cert) {
		t.Fatalf("with a last copy that has come after the drain: %v", err)
	}
	mend(three, "filled again")
	mend(three, "refuses/node remove")

	three.write(trouble, "copies/photos")
	if err := Down(t.Context(), only(three), false); err == nil || !strings.Contains(err.Error(), "add --force") || three.has(draining) || !three.has(cert) {
		t.Fatalf("with more copies than machines: %v", err)
	}
	three.write("handed over", "")
	if err := Down(t.Context(), only(three), true); err != nil || three.has(cert) || !strings.Contains(said.String(), "weaker without it") {
		t.Fatalf("the same by force: %v", err)
	}

	one.write(leaderless, "")
	two.write("fails/node drain", "nothing is drained at the end")
	all.Hosts = []string{"one", "two"}
	if err := Down(t.Context(), all, false); !errors.Is(err, honeyant.NotPermitted) || !one.has(cert) || !two.has(cert) {
		t.Fatalf("the end without force: %v", err)
	}
	if err := Down(t.Context(), all, true); err != nil || one.has(cert) || two.has(cert) || one.runs() || two.runs() || strings.Contains(said.String(), "at the end") {
		t.Errorf("the end: %v", err)
	}
}

func TestDownByForceWhenTheColonyObjects(t *testing.T) {
	_, machines := newMachines(t, "one", "two", "three", "four")
	o := options(t, machines)
	if _, err := Up(t.Context(), o, Plan{}); err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct{ file, answer, cost string }{
		{"fails/node drain", "no room", "Some files then have fewer copies"},
		{"refuses/node remove", "it is the only relay", "the colony STOPS without it"},
	} {
		m, no := machines[3-i], errors.New("no")
		m.write(c.file, c.answer)
		o.Hosts = []string{m.name()}
		o.Confirm = func(cost string) error {
			if strings.Contains(cost, c.cost) && strings.Contains(cost, c.answer) {
				return no
			}
			return nil
		}
		if err := Down(t.Context(), o, false); err == nil || errors.Is(err, no) || !m.has(cert) {
			t.Fatalf("%s, without force: %v", c.answer, err)
		}
		if err := Down(t.Context(), o, true); !errors.Is(err, no) || !m.has(cert) || m.has(draining) {
			t.Fatalf("%s, without consent: %v", c.answer, err)
		}
		o.Confirm = func(string) error { return nil }
		if err := Down(t.Context(), o, true); err != nil || m.has(cert) || m.runs() {
			t.Fatalf("%s: %v", c.answer, err)
		}
	}
}

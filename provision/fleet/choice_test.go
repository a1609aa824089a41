package fleet

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/honeyant/honeyant"
)

// person has a machine from which he reaches fake ones.
type person struct {
	*testing.T
	o Options
}

func newPerson(t *testing.T, names ...string) (*person, []fakeMachine) {
	_, machines := newMachines(t, names...)
	p := &person{t, options(t, machines)}
	p.o.Remember = filepath.Join(t.TempDir(), "honeyant", "colony.json")
	return p, machines
}

func (p *person) up(hosts ...string) string {
	p.Helper()
	o := p.o
	o.Hosts = hosts
	said := record(&o)
	if _, err := Up(p.Context(), o, Plan{}); err != nil {
		p.Fatal(err)
	}
	return said.String()
}

// reaches runs a command, and checks on which machine.
func (p *person) reaches(c Choice, machine string) string {
	p.Helper()
	o := p.o
	o.Choice = c
	said := record(&o)
	code, err := Run(p.Context(), o, false, []string{"--version"})
	if code != 0 || err != nil || !strings.HasSuffix(said.String(), "On "+machine+":\n") {
		p.Fatalf("%+v: exit code %d, %v; want it on %s:\n%s", c, code, err, machine, said)
	}
	return said.String()
}

func (p *person) isRefused(c Choice, want string) {
	p.Helper()
	o := p.o
	o.Choice = c
	said := record(&o)
	_, err := Run(p.Context(), o, false, []string{"--version"})
	if !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), want) || strings.Contains(said.String(), "On ") {
		p.Fatalf("%+v: %v; want a refusal with %q:\n%s", c, err, want, said)
	}
}

func TestASecondColonyTakesNothingFromTheFirst(t *testing.T) {
	p, machines := newPerson(t, "live", "spare", "test")
	shop := Choice{Directory: "/shop"}
	p.up("root@live", "root@spare")
	p.reaches(shop, "root@live")
	if said := p.up("test"); !strings.Contains(said, "2 colonies:\n  the colony of root@live root@spare\n") {
		t.Errorf("up has said:\n%s", said)
	}
	p.reaches(shop, "root@live")
	p.isRefused(Choice{}, "--colony")
	p.isRefused(Choice{Directory: "/blog"}, "--colony")
	p.isRefused(Choice{Machine: "-oProxyCommand=x"}, "USER@HOST")
	p.reaches(Choice{Machine: "test"}, "test")

	p.isRefused(Choice{Directory: "/shop", Machine: "test", Standing: true}, "$HONEYANT_COLONY names test")
	p.reaches(Choice{Directory: "/shop", Machine: "anna@spare", Standing: true}, "anna@spare") // a new name for the same colony
	p.reaches(Choice{Directory: "/shop", Machine: "test", DryRun: true}, "test")
	p.reaches(shop, "root@live")
	if said := p.reaches(Choice{Directory: "/shop", Machine: "test"}, "test"); !strings.Contains(said, "So far it has gone to:\n  the colony of root@live") {
		t.Errorf("the flag wins in silence:\n%s", said)
	}
	p.isRefused(shop, "has gone to 2 colonies")

	machines[0].kill(t)
	p.reaches(Choice{Machine: "live"}, "root@spare")

	p.o.Hosts = []string{"test", "unknown"}
	if err := Forget(p.o); !errors.Is(err, honeyant.NotExist) {
		t.Errorf("forgetting an unknown machine: %v", err)
	}
	p.isRefused(Choice{}, "--colony")
	p.o.Hosts = []string{"test"}
	if err := Forget(p.o); err != nil {
		t.Fatal(err)
	}
	p.reaches(Choice{}, "root@spare")
}

func TestAColleagueNamesTheColonyOnce(t *testing.T) {
	p, machines := newPerson(t, "one")
	p.up("one")
	p.o.Remember = "" // as in CI without a home
	p.reaches(Choice{Machine: "one", Directory: "/shop"}, "one")
	p.o.Remember = filepath.Join(t.TempDir(), "colony.json")
	p.reaches(Choice{Machine: "one"}, "one")
	p.reaches(Choice{}, "one")

	machines[0].write(caCert, "somebody has moved it to another colony")
	p.isRefused(Choice{}, "down --forget one")
	p.up("one")
	p.reaches(Choice{}, "one")
}

func TestTheFileOfRelease070KeepsWorking(t *testing.T) {
	p, _ := newPerson(t, "one", "two", "test")
	p.up("one")
	const old = `{"hosts": ["one", "test"], "ssh": ["ssh"], "allowed": {"c/n1": ["sites"]}}`
	for _, step := range []struct {
		do   func()
		want string
	}{
		{func() { p.reaches(Choice{}, "one") }, "[[one test]]"},
		{func() { p.up("two", "one") }, "[[two one test]]"},
		{func() { p.up("test") }, "[[one] [test]]"}, // it was installed anew
	} {
		if err := os.WriteFile(p.o.Remember, []byte(old), 0o600); err != nil {
			t.Fatal(err)
		}
		step.do()
		r, err := recall(p.o.Remember)
		var hosts [][]string
		for _, c := range r.colonies() {
			hosts = append(hosts, c.Hosts)
		}
		if err != nil || fmt.Sprint(hosts) != step.want || !slices.Equal(r.Allowed["c/n1"], []string{"sites"}) {
			t.Errorf("it remembers %+v, %v; want %s", r, err, step.want)
		}
	}
}

func TestOneLoginBehindTwoJumpHostsIsTwoMachines(t *testing.T) {
	var r remembered
	for _, jump := range []string{"a", "b"} {
		r.learn(knownColony{ID: jump, Hosts: []string{"root@10.0.0.1"}, SSH: []string{"ssh", "-J", jump}}, nil)
	}
	if _, err := r.choose(Choice{Machine: "10.0.0.1"}); !errors.Is(err, honeyant.Invalid) || len(r.colonies()) != 2 {
		t.Errorf("%v; it remembers %+v", err, r)
	}
}

func TestCommandsAtOnceForgetNothing(t *testing.T) {
	const count = 8
	path := filepath.Join(t.TempDir(), "colony.json")
	var all sync.WaitGroup
	for i := range count {
		all.Go(func() {
			name := fmt.Sprint(i)
			err := update(path, func(r *remembered) { r.learn(knownColony{ID: name, Hosts: []string{name}}, nil) })
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if r, err := recall(path); len(r.colonies()) != count {
		t.Errorf("it remembers %+v, %v", r, err)
	}
}

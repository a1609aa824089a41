package fleet

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
)

func TestRunUsesTheMachinesOfTheLastUp(t *testing.T) {
	_, machines := newMachines(t, "one", "two")
	o := options(t, machines)
	o.Remember = filepath.Join(t.TempDir(), "honeyant", "colony.json")
	if _, err := Run(t.Context(), o, false, []string{"status"}); !errors.Is(err, honeyant.NotExist) {
		t.Errorf("before any Up: %v", err)
	}
	if _, err := Up(t.Context(), o, Plan{}); err != nil {
		t.Fatal(err)
	}
	const odd = `/srv/it's $(odd) "name"`
	if err := os.Rename(machines[0].root, machines[0].root+"-away"); err != nil {
		t.Fatal(err)
	}
	if code, err := Run(t.Context(), o, false, []string{"mount", odd}); code != 0 || err != nil || machines[1].read(mounted) != odd {
		t.Errorf("exit code %d, %v; the second machine got %q", code, err, machines[1].read(mounted))
	}
	if err := os.Rename(machines[0].root+"-away", machines[0].root); err != nil {
		t.Fatal(err)
	}
	// The one that answered is asked first now. While it is off, nothing waits for its login.
	if r, err := recall(o.Remember); err != nil || strings.Join(r.Hosts, " ") != "two one" {
		t.Errorf("it remembers %q, %v", r.Hosts, err)
	}
	machines[1].write(off, "")
	headStart = time.Millisecond
	defer func() { headStart = time.Hour }()
	said := record(&o)
	if code, err := Run(t.Context(), o, false, []string{"status"}); code != 0 || err != nil || said.String() != "On one:\n" {
		t.Errorf("exit code %d, %v; it said:\n%s", code, err, said)
	}
	if err := os.Remove(machines[1].at(off)); err != nil {
		t.Fatal(err)
	}
	if code, err := Run(t.Context(), o, false, []string{"nonsense"}); code != refused || err != nil {
		t.Errorf("exit code %d, %v", code, err)
	}
	o.Hosts = []string{"two"}
	if err := Down(t.Context(), o, false); err != nil {
		t.Fatal(err)
	}
	if r, err := recall(o.Remember); err != nil || strings.Join(r.Hosts, " ") != "one" {
		t.Errorf("after Down it remembers %q, %v", r.Hosts, err)
	}
}

func TestABrokenConnectionSaysThatTheCommandMayHaveWorked(t *testing.T) {
	_, machines := newMachines(t, "one")
	o := options(t, machines)
	o.Remember = filepath.Join(t.TempDir(), "honeyant", "colony.json")
	if _, err := Up(t.Context(), o, Plan{}); err != nil {
		t.Fatal(err)
	}
	machines[0].write(hangsUp, "last-words")
	_, err := Run(t.Context(), o, false, []string{"mount", "/last-words"})
	if !errors.Is(err, honeyant.Unavailable) || !strings.Contains(err.Error(), lookFirst) || machines[0].read(mounted) != "/last-words" {
		t.Errorf("%v; the machine got %q", err, machines[0].read(mounted))
	}
}

func TestTheAdviceToFinishNamesAMachine(t *testing.T) {
	for ssh, want := range map[string]string{"ssh": " root@one", "ssh -p 2222": " --ssh 'ssh -p 2222' root@one"} {
		const advice = "To use them: honeyant upgrade --finish"
		if got := nameMachine(advice, Options{Hosts: []string{"root@one", "two"}, SSH: strings.Fields(ssh)}); got != advice+want {
			t.Error(got)
		}
	}
}

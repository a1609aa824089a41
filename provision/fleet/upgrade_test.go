package fleet

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
)

// newerProgram is the program of o in another version.
func newerProgram(t *testing.T, o Options) string {
	t.Helper()
	raw, err := os.ReadFile(o.Program)
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(t.TempDir(), "honeyant")
	if err := os.WriteFile(program, append(raw, newer...), 0o755); err != nil {
		t.Fatal(err)
	}
	return program
}

// versions tells which machines run the newer version.
func versions(t *testing.T, machines []fakeMachine) (text string) {
	t.Helper()
	for _, m := range machines {
		if !m.runs() {
			t.Errorf("%s does not run", m.name())
		}
		program, err := os.Readlink("/proc/" + m.read(pidFile) + "/exe")
		if err != nil || strings.HasSuffix(program, "(deleted)") {
			t.Errorf("%s runs %s, %v", m.name(), program, err)
		}
		text += map[bool]string{true: "new ", false: "old "}[isNew(program)]
	}
	return text
}

func TestUpgrade(t *testing.T) {
	_, machines := newMachines(t, "one", "two", "three")
	o := options(t, machines)
	if _, err := Up(t.Context(), o, Plan{Mount: "/srv/colony"}); err != nil {
		t.Fatal(err)
	}
	said := []string{}
	now := o
	now.Program = newerProgram(t, o)
	now.Say = func(host, text string) {
		if strings.Contains(text, "runs the") {
			said = append(said, host)
		}
		o.Say(host, text)
	}

	// One that does not start with the new version goes on with the old one, and the leader behind
	// it is left alone.
	machines[2].write("fails/serve-new", "a fault of the new version")
	_, err := Upgrade(t.Context(), now, Change{})
	if err == nil || !strings.Contains(err.Error(), "three: it runs the old version again") || !strings.Contains(err.Error(), "Left as they were: one") {
		t.Errorf("with a version that does not work: %v", err)
	}
	if got := versions(t, machines); got != "old new old " {
		t.Errorf("then they run %s", got)
	}
	if err := os.Remove(machines[2].at("fails/serve-new")); err != nil {
		t.Fatal(err)
	}
	if _, err := Upgrade(t.Context(), now, Change{}); err != nil {
		t.Error(err)
	}
	if got := versions(t, machines); got != "new new new " || strings.Join(said, " ") != "two three one" {
		t.Errorf("they run %s, in the order %s", got, said)
	}

	machines[1].write(finished, "")
	if _, err := Upgrade(t.Context(), now, Change{Back: true}); !errors.Is(err, honeyant.NotPermitted) {
		t.Errorf("back from formats that the old version does not know: %v", err)
	}
	if err := os.Remove(machines[1].at(finished)); err != nil {
		t.Fatal(err)
	}
	if _, err := Upgrade(t.Context(), now, Change{Back: true}); err != nil {
		t.Error(err)
	}
	if got := versions(t, machines); got != "old old old " {
		t.Errorf("back again they run %s", got)
	}
}

func TestDown(t *testing.T) {
	root, machines := newMachines(t, "one", "two")
	before := files(t, root)
	o := options(t, machines)
	if _, err := Up(t.Context(), o, Plan{Mount: "/srv/colony"}); err != nil {
		t.Fatal(err)
	}
	o.Hosts = []string{"two"}
	if err := Down(t.Context(), o, false); err != nil {
		t.Error(err)
	}
	o.Hosts = []string{"one"}
	if err := Down(t.Context(), o, false); !errors.Is(err, honeyant.NotPermitted) {
		t.Errorf("the last machine: %v", err)
	}
	if err := Down(t.Context(), o, true); err != nil {
		t.Error(err)
	}
	if machines[0].runs() || machines[1].runs() {
		t.Error("a daemon is left")
	}
	for path := range files(t, root) {
		if _, was := before[path]; !was && !strings.HasSuffix(path, "handed over") && !strings.HasSuffix(path, readyFile) {
			t.Errorf("%s is left", path)
		}
	}
}

// Without a service manager a person may have started the daemon; its files must not go while it
// runs.
func TestDaemonStartedByHandIsFound(t *testing.T) {
	_, machines := newMachines(t, "one")
	o := options(t, machines)
	raw, err := os.ReadFile(o.Program)
	if err != nil {
		t.Fatal(err)
	}
	m := machines[0]
	m.write("usr/local/bin/honeyant", string(raw))
	if err := os.Chmod(m.at("usr/local/bin/honeyant"), 0o755); err != nil {
		t.Fatal(err)
	}
	daemon := exec.Command(m.at("usr/local/bin/honeyant"), "serve")
	daemon.Env = append(os.Environ(), actEnv+"=honeyant")
	if err := daemon.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- daemon.Wait() }()
	f, err := newFleet(o)
	if err != nil {
		t.Fatal(err)
	}
	defer f.close()
	if pid, err := f.hosts[0].do(t.Context(), call{words: []string{"daemon"}}); err != nil || strings.TrimSpace(pid) != strconv.Itoa(daemon.Process.Pid) {
		t.Errorf("found %q, %v, want %d", pid, err, daemon.Process.Pid)
	}
	if _, err := f.hosts[0].do(t.Context(), call{words: []string{"stop"}}); err != nil {
		t.Error(err)
	}
	select {
	case <-ended:
	case <-time.After(10 * time.Second):
		t.Error("it runs after a stop")
		_ = daemon.Process.Kill()
		<-ended
	}
}

func TestAnUpgradeListsWhatItClosesBeforeAMachineChanges(t *testing.T) {
	_, machines := newMachines(t, "one")
	o := options(t, machines)
	if _, err := Up(t.Context(), o, Plan{Mount: "/srv/colony"}); err != nil {
		t.Fatal(err)
	}
	machines[0].write("closes", "* The port 6379 closes.")
	o.Program = newerProgram(t, o)
	_, err := Upgrade(t.Context(), o, Change{Agree: func(list string) error { return errors.New("no to " + list) }})
	if got := versions(t, machines); err == nil || !strings.Contains(err.Error(), "no to * The port 6379") || got != "old " {
		t.Errorf("%v, and it runs the %s version", err, got)
	}
}

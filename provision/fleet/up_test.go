package fleet

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

// newMachines makes machines that ssh finds, and ends their daemons with the test.
func newMachines(t *testing.T, names ...string) (root string, machines []fakeMachine) {
	t.Helper()
	own, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	root = t.TempDir()
	path := t.TempDir()
	if err := os.Symlink(own, filepath.Join(path, "ssh")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", path+":"+os.Getenv("PATH"))
	t.Setenv(actEnv, "ssh")
	t.Setenv(rootEnv, root)
	for _, name := range names {
		m := fakeMachine{filepath.Join(root, name)}
		m.write("etc/os-release", "PRETTY_NAME='Test \x1b[31mLinux'\n")
		m.write("var/lib/dpkg/status", "")
		m.write("run/lock", "")
		m.write("var/log/messages", "")
		m.write("bin/id", "#!/bin/sh\necho 0\n")
		m.write("bin/uname", "#!/bin/sh\ncase $1 in -n) echo "+name+" ;; *) /bin/uname $1 ;; esac\n")
		m.write("bin/ip", "#!/bin/sh\nsed 's|.*|3: wg0    inet &/24 scope global wg0|' "+m.at(vpnFile)+"\n")
		m.write("dev/fuse", "")
		for _, program := range []string{"bin/id", "bin/uname", "bin/ip"} {
			if err := os.Chmod(m.at(program), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		machines = append(machines, m)
	}
	t.Cleanup(func() {
		for _, m := range machines {
			if pid, err := strconv.Atoi(m.read(pidFile)); err == nil {
				_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
			}
		}
	})
	return root, machines
}

// options are those of a test, which logs what is said.
func options(t *testing.T, machines []fakeMachine) Options {
	own, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Program: own, Say: func(host, text string) { t.Logf("%s: %q", host, text) }}
	for _, m := range machines {
		o.Hosts = append(o.Hosts, m.name())
	}
	return o
}

// files are all below a directory with what changes when they are written; what is said to the
// machines is no file of theirs.
func files(t *testing.T, root string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || strings.HasSuffix(path, ".log") {
			return err
		}
		info, err := d.Info()
		if err == nil && !d.IsDir() {
			all[path] = info.ModTime().String()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestUp(t *testing.T) {
	root, machines := newMachines(t, "one", "two", "three")
	o := options(t, machines)
	plan := Plan{Mount: "/srv/colony", Capacity: "1GiB", Memory: "96MiB"}

	before := files(t, root)
	if _, err := Up(t.Context(), o, Plan{Mount: "/srv/colony", DryRun: true}); err != nil {
		t.Fatal(err)
	}
	if after := files(t, root); !maps.Equal(before, after) {
		t.Errorf("a dry run changes the machines from %v to %v", before, after)
	}

	// One machine that fails does not keep the others from being a colony, and is added later.
	machines[1].write("fails/join", "no room for it")
	if _, err := Up(t.Context(), o, plan); err == nil || !strings.Contains(err.Error(), "2 of 3 machines are ready") || !strings.Contains(err.Error(), "two") {
		t.Errorf("with a machine that cannot join: %v", err)
	}
	for _, m := range []fakeMachine{machines[0], machines[2]} {
		if m.read(mounted) != "/srv/colony" || m.read(member) != "one" {
			t.Errorf("%s is not ready", m.name())
		}
	}
	if err := os.Remove(machines[1].at("fails/join")); err != nil {
		t.Fatal(err)
	}
	s, err := Up(t.Context(), o, plan)
	if err != nil || len(s.Nodes) != 3 || s.Health != "ok" || machines[1].read(mounted) != "/srv/colony" {
		t.Errorf("said again: %v, %+v", err, s)
	}

	before = files(t, root)
	if _, err := Up(t.Context(), o, plan); err != nil {
		t.Error(err)
	}
	if after := files(t, root); !maps.Equal(before, after) {
		t.Errorf("where nothing is missing it changes the machines from %v to %v", before, after)
	}
	for _, m := range machines {
		log, err := os.ReadFile(m.root + ".log")
		if err != nil || strings.Contains(string(log), secret) {
			t.Errorf("everybody on %s can see the token in the list of processes, %v", m.name(), err)
		}
		unquoted := strings.NewReplacer(`'`, "", `"`, "", `\`, "").Replace(string(log))
		if flags := "--capacity 1GiB --memory 96MiB"; !strings.Contains(unquoted, flags) {
			t.Errorf("%s has entered the colony without %s", m.name(), flags)
		}
	}
}

// If one machine cannot be used, nothing happens on the others.
func TestUpLooksFirst(t *testing.T) {
	root, machines := newMachines(t, "one", "two")
	machines[1].write("bad", "somebody else has it")
	o := options(t, machines)
	before := files(t, root)
	if _, err := Up(t.Context(), o, Plan{}); !errors.Is(err, honeyant.NotPermitted) || !strings.Contains(err.Error(), "two") {
		t.Errorf("with a machine where the port is taken: %v", err)
	}
	o.Hosts = []string{"one", "away"}
	if _, err := Up(t.Context(), o, Plan{}); !errors.Is(err, honeyant.NotPermitted) || !strings.Contains(err.Error(), "away") {
		t.Errorf("with a machine that is not there: %v", err)
	}
	if after := files(t, root); !maps.Equal(before, after) {
		t.Errorf("the machines are changed from %v to %v", before, after)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Up(ctx, o, Plan{}); !errors.Is(err, context.Canceled) {
		t.Errorf("interrupted: %v", err)
	}
	for _, hosts := range [][]string{{}, {""}, {"-oProxyCommand=x"}, {"one", "one"}, {"one two"}} {
		o.Hosts = hosts
		if _, err := Up(t.Context(), o, Plan{}); !errors.Is(err, honeyant.Invalid) {
			t.Errorf("%q: %v", hosts, err)
		}
	}
}

func TestUpAcceptsAMountThatTheDaemonRestored(t *testing.T) {
	_, machines := newMachines(t, "one", "two")
	machines[0].write("mounts by itself", "")
	machines[1].write("fails/mount", "no /dev/fuse")
	if _, err := Up(t.Context(), options(t, machines), Plan{Mount: "/srv/colony"}); err == nil || !strings.Contains(err.Error(), "1 of 2 machines are ready") {
		t.Errorf("got %v, want only the second machine to fail", err)
	}
}

func TestUpOnStockImages(t *testing.T) {
	_, machines := newMachines(t, "one", "two")
	o := options(t, machines)
	said := record(&o)
	machines[0].write("forced command", "This account is for backups.")
	if _, err := Up(t.Context(), o, Plan{}); err == nil || !strings.Contains(said.String(), "FAILED: This account is for backups") {
		t.Errorf("%v; it said:\n%s", err, said)
	}
	machines[0].write("forced command", `Please login as the user "ubuntu" rather than the user "root".`)
	if err := os.Remove(machines[1].at("dev/fuse")); err != nil {
		t.Fatal(err)
	}
	s, err := Up(t.Context(), o, Plan{Mount: "/srv/colony"})
	if err != nil || len(s.Nodes) != 2 || !machines[0].has(mounted) || machines[1].has(mounted) || !strings.Contains(said.String(), "only stores") {
		t.Errorf("%v, %+v; it said:\n%s", err, s.Nodes, said)
	}
}

func TestUpNamesAMachineThatWaitsForItsKey(t *testing.T) {
	_, machines := newMachines(t, "one")
	o := options(t, machines)
	if _, err := Up(t.Context(), o, Plan{Key: "the-disk-key"}); err != nil {
		t.Fatal(err)
	}
	machines[0].kill(t)
	if err := os.Remove(machines[0].at(keyFile)); err != nil {
		t.Fatal(err)
	}
	said := record(&o)
	if _, err := Up(t.Context(), o, Plan{}); err == nil || !strings.Contains(said.String(), "--key-file") {
		t.Errorf("%v; it said:\n%s", err, said)
	}
}

func TestUpReplacesADeadMachine(t *testing.T) {
	root, machines := newMachines(t, "one", "two", "three", "four")
	if _, err := Up(t.Context(), options(t, machines[:2]), Plan{}); err != nil {
		t.Fatal(err)
	}
	o := options(t, []fakeMachine{machines[0], machines[2]})
	before := files(t, root)
	for _, name := range []string{"two", "typo"} {
		if _, err := Up(t.Context(), o, Plan{Replace: name}); !errors.Is(err, honeyant.NotPermitted) || !maps.Equal(before, files(t, root)) {
			t.Errorf("replacing %s: got %v, want a refusal without changes", name, err)
		}
	}
	machines[1].kill(t)
	said := record(&o)
	if _, err := Up(t.Context(), o, Plan{}); err != nil || !strings.Contains(said.String(), "honeyant node remove two") || !machines[1].has(member) {
		t.Errorf("beside a dead machine: %v; it said:\n%s", err, said)
	}
	o.Hosts = append(o.Hosts, "four")
	machines[3].write("fails/join", "no room")
	if _, err := Up(t.Context(), o, Plan{Replace: "two"}); err == nil || !machines[1].has(member) {
		t.Errorf("without its replacement: %v", err)
	}
	if err := os.Remove(machines[3].at("fails/join")); err != nil {
		t.Fatal(err)
	}
	machines[1].write("host name", "web")
	for range 2 {
		if s, err := Up(t.Context(), o, Plan{Replace: "two"}); err != nil || len(s.Nodes) != 3 || s.Health != "ok" {
			t.Errorf("%v, %+v", err, s)
		}
	}
	if !strings.Contains(said.String(), "two (web) is locked out") {
		t.Errorf("it has not named the machine:\n%s", said)
	}
}

func TestReplacingWithoutALeaderAdvisesAPromotion(t *testing.T) {
	root, machines := newMachines(t, "one", "two", "three")
	if _, err := Up(t.Context(), options(t, machines[:2]), Plan{}); err != nil {
		t.Fatal(err)
	}
	machines[1].kill(t)
	machines[0].write(leaderless, "")
	before := files(t, root)
	_, err := Up(t.Context(), options(t, []fakeMachine{machines[0], machines[2]}), Plan{Replace: "two"})
	if !errors.Is(err, honeyant.NotPermitted) || !strings.Contains(err.Error(), "promote a survivor") || !maps.Equal(before, files(t, root)) {
		t.Errorf("got %v, want advice without changes", err)
	}
}

func TestWaitsShowProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said []string
		h := &host{say: func(text string) { said = append(said, text) }}
		_ = h.until(t.Context(), progressEvery+time.Second, func() error { return errors.New("no leader") })
		ctx, cancel := context.WithTimeout(t.Context(), progressEvery+time.Second)
		defer cancel()
		h.showBusy(ctx, (&call{words: []string{"present", "join"}}).step())
		if got, want := strings.Join(said, "; "), "still waiting: no leader; still waiting for honeyant join (15s)"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// record keeps what a fleet says from now on.
func record(o *Options) *strings.Builder {
	said, say := new(strings.Builder), o.Say
	o.Say = func(host, text string) {
		say(host, text)
		said.WriteString(text + "\n")
	}
	return said
}

// kill ends a machine's daemon, as a power cut does.
func (m fakeMachine) kill(t *testing.T) {
	t.Helper()
	pid, err := strconv.Atoi(m.read(pidFile))
	if err == nil {
		err = errors.Join(syscall.Kill(pid, syscall.SIGKILL), os.Remove(m.at(pidFile)))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestAnotherMachineAtAnAddressIsCalledByItsName(t *testing.T) {
	_, machines := newMachines(t, "one", "two")
	o := options(t, machines)
	_, err := Up(t.Context(), o, Plan{})
	if err != nil {
		t.Fatal(err)
	}
	f, err := newFleet(o)
	if err != nil {
		t.Fatal(err)
	}
	defer f.close()
	err = f.look(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	machines[1].write("host name", "web")
	err = f.hosts[0].meet(t.Context(), "three", "two:7268")
	if err == nil || !strings.Contains(err.Error(), "two (web) answers") {
		t.Error(err)
	}
}

package systemd_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/released"
)

// fleet is machines with a real sshd in a network of their own, and a person's machine beside them.
type fleet struct {
	t        *testing.T
	places   []*localcluster.Machine // have the networks of the machines
	person   *localcluster.Machine
	config   string // of ssh
	machines []*container
	hosts    []string // their names for ssh
}

// subnet is a private one, as a provider gives to the machines of one customer.
const subnet = "10.93.0"

// newFleet makes the network and the person's machine. Its colony stays empty: the product
// installs and starts the daemons.
func newFleet(t *testing.T, count int) *fleet {
	t.Helper()
	return newFleetWithNAT(t, count, 0)
}

// newFleetWithNAT puts so many of the last machines behind routers, which forward only ssh.
func newFleetWithNAT(t *testing.T, count, hidden int) *fleet {
	t.Helper()
	if _, err := os.Stat("/usr/sbin/sshd"); err != nil {
		t.Fatal("needs sshd (apt-get install openssh-server)")
	}
	o := localcluster.Options{Machines: count, Clients: 1, NAT: hidden, Namespaces: true, Subnet: subnet, Program: "../../bin/honeyant"}
	check(t, o.Check())
	all := localcluster.New(t, o).Machines
	for _, m := range all {
		if !m.BehindNAT() {
			run(t, "ip", "-n", m.Namespace(), "route", "add", "default", "via", subnet+".254")
		}
	}
	f := &fleet{t: t, places: all[:count], person: all[count]}
	dir := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", dir) // up remembers its machines there
	run(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(dir, "key"))
	f.config = filepath.Join(dir, "config")
	check(t, os.WriteFile(f.config, []byte("Host *\n  User root\n  IdentityFile "+filepath.Join(dir, "key")+"\n  StrictHostKeyChecking no\n  UserKnownHostsFile /dev/null\n  LogLevel ERROR\n"), 0o600))
	return f
}

// add boots the next machine, which has nothing but an sshd; it may do without systemd.
func (f *fleet) add(systemd bool) {
	f.t.Helper()
	if systemd {
		f.addSystem("/", "--boot").do("systemctl", "start", "ssh")
	} else {
		f.addSystem("/", "--as-pid2", "sh", "-c", "mkdir -p /run/sshd; exec /usr/sbin/sshd -D")
	}
}

func (f *fleet) addSystem(lower string, start ...string) *container {
	f.t.Helper()
	c := f.bootAt(f.t, len(f.machines), lower, start...)
	f.hosts = append(f.hosts, host(len(f.machines)))
	f.machines = append(f.machines, c)
	return c
}

func host(machine int) string { return fmt.Sprint(subnet, ".", machine+1) }

// bootAt boots a machine in the network of a place. It lasts as long as t.
func (f *fleet) bootAt(t *testing.T, place int, lower string, start ...string) *container {
	f.t.Helper()
	i := place + 1
	c := bootIn(t, lower, append([]string{"--network-namespace-path=/run/netns/" + f.places[place].Namespace()}, start...), func(root string) {
		key, err := os.ReadFile(filepath.Join(filepath.Dir(f.config), "key.pub"))
		check(f.t, err)
		check(f.t, os.MkdirAll(filepath.Join(root, "root/.ssh"), 0o700))
		check(f.t, os.WriteFile(filepath.Join(root, "root/.ssh/authorized_keys"), key, 0o600))
		check(f.t, os.WriteFile(filepath.Join(root, "etc/hostname"), fmt.Appendf(nil, "box%d\n", i), 0o644))
	})
	c.do("hostname", fmt.Sprintf("box%d", i))
	return c
}

// cutPower ends a machine without a word to the others.
func (f *fleet) cutPower(i int) {
	f.t.Helper()
	f.places[i].Cut(true)
	f.machines[i].kill()
}

func (f *fleet) restorePower(i int) {
	f.t.Helper()
	f.places[i].Cut(false)
	f.machines[i].start()
}

// say runs a command of a program on the person's machine.
func (f *fleet) say(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	line := append([]string{args[0], "--ssh", "ssh -F " + f.config}, args[1:]...)
	began := time.Now()
	out, err := f.person.Command(ctx, program, line...).CombinedOutput()
	f.t.Logf("honeyant %s: %.1f s, %v\n%s", strings.Join(args, " "), time.Since(began).Seconds(), err, out)
	return string(out), err
}

// status is what a machine says of the colony.
func (c *container) status() (s api.Status) {
	c.t.Helper()
	check(c.t, json.Unmarshal([]byte(c.do("honeyant", "status", "--json")), &s))
	return s
}

// load is work on the colony's mount of one machine: files that are made, synced and read again,
// and one that stays open. It writes down what was synced, and each error with its time.
const load = `name=$(uname -n) n=0
exec 9>>/srv/colony/$name.log
while [ ! -e /run/stop-work ]; do
  n=$((n + 1))
  file=/srv/colony/$name-$n
  if echo $n >$file && sync $file && [ "$(cat $file)" = $n ]; then echo $n >>/run/synced; else echo "$(date +%s) file $n" >>/run/errors; fi
  if ! echo $n >&9; then
    echo "$(date +%s) open file $n" >>/run/errors
    until (: >>/srv/colony/$name.log); do sleep 0.1; done
    exec 9>>/srv/colony/$name.log
  fi
  sleep 0.1
done 2>/dev/null
touch /run/work-ended`

func (f *fleet) work() {
	for _, c := range f.machines {
		c.do("sh", "-c", "rm -f /run/stop-work /run/work-ended; touch /run/errors; setsid sh -c '"+strings.ReplaceAll(load, "'", `'\''`)+"' >/dev/null 2>&1 </dev/null &")
	}
}

// rest ends the work, reads all that was synced on another machine, and answers the errors of each.
func (f *fleet) rest() (errors [][]string) {
	f.t.Helper()
	for _, c := range f.machines {
		c.do("touch", "/run/stop-work")
	}
	for i, c := range f.machines {
		c.until(time.Minute, "the work to end", func() bool { _, err := c.try("test", "-e", "/run/work-ended"); return err == nil })
		synced := strings.Fields(c.do("cat", "/run/synced"))
		other := f.machines[(i+1)%len(f.machines)]
		got := other.do("sh", "-c", fmt.Sprintf("cd /srv/colony && for n in %s; do echo box%d-$n; done | xargs cat", strings.Join(synced, " "), i+1))
		if want := strings.Join(synced, "\n") + "\n"; got != want {
			f.t.Errorf("of %d files that box%d has synced another machine reads %q", len(synced), i+1, got)
		}
		said := strings.Split(strings.TrimSpace(c.do("cat", "/run/errors")), "\n")
		if said[0] == "" {
			said = nil
		}
		f.t.Logf("box%d has synced %d files, with %d errors: %q", i+1, len(synced), len(said), said)
		errors = append(errors, said)
	}
	return errors
}

// laterProgram is this program with the version of a later one.
func laterProgram(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "honeyant")
	run(t, "go", "build", "-ldflags=-s -w -X github.com/honeyant/honeyant/internal/version.linked=later", "-o", program, "github.com/honeyant/honeyant/cmd/honeyant")
	return program
}

// TestFleet: three machines with nothing but an sshd become a colony by one line, are upgraded and
// go back while programs work on all of them and notice nothing, and are as they were at the end.
// One of them has no service manager.
func TestFleet(t *testing.T) {
	needContainers(t)
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	f := newFleet(t, 3)
	for i := range 3 {
		f.add(i != 1)
	}
	up := append([]string{"up", "--capacity", "1GiB"}, f.hosts...)
	if out, err := f.say(program, append(up, "--dry-run")...); err != nil || !strings.Contains(out, "would join") {
		t.Errorf("%v", err)
	}
	f.machines[0].isBare()
	if _, err := f.say(program, up[:len(up)-1]...); err != nil {
		t.Fatal(err)
	}
	// Who is on a machine of the colony means that one.
	c := f.machines[0]
	key, err := os.ReadFile(filepath.Join(filepath.Dir(f.config), "key"))
	check(t, err)
	c.write("/root/key", string(key))
	c.do("chmod", "600", "/root/key")
	t.Log(c.do("honeyant", "up", "--capacity", "1GiB", "--ssh", "ssh -i /root/key -o StrictHostKeyChecking=no", f.hosts[2]))
	if _, err := f.say(program, up...); err != nil { // there is nothing to do
		t.Error(err)
	}
	if s := f.machines[2].status(); len(s.Nodes) != 3 || s.Health != "ok" {
		t.Errorf("%+v", s)
	}

	f.work()
	later := laterProgram(t)
	if _, err := f.say(later, append([]string{"upgrade"}, f.hosts...)...); err != nil {
		t.Error(err)
	}
	f.versions("later")
	if _, err := f.say(later, append([]string{"upgrade", "--back"}, f.hosts...)...); err != nil {
		t.Error(err)
	}
	for i, errors := range f.rest() {
		if len(errors) > 0 {
			t.Errorf("programs on box%d got errors from an upgrade: %q", i+1, errors)
		}
	}

	for _, i := range []int{2, 1} {
		if _, err := f.say(program, "down", "--yes", f.hosts[i]); err != nil {
			t.Error(err)
		}
		f.machines[i].isBare()
	}
	if got := f.machines[0].do("cat", "/srv/colony/box3-1"); got != "1\n" {
		t.Errorf("the last machine reads %q", got)
	}
	if out, err := f.say(program, "down", "--yes", f.hosts[0]); err == nil || !strings.Contains(out, "last machine") {
		t.Errorf("the last machine goes without a word")
	}
	if _, err := f.say(program, "down", "--yes", "--force", f.hosts[0]); err != nil {
		t.Error(err)
	}
	f.machines[0].isBare()
}

// TestFleetOfTheFirstRelease upgrades machines from version 0.1.0, which knows no levels.
func TestFleetOfTheFirstRelease(t *testing.T) {
	needContainers(t)
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	f := newFleet(t, 3)
	var made struct{ Join api.Join }
	for i := range 3 {
		f.add(true)
		c := f.machines[i]
		run(t, "install", "-D", released.Program(t, released.Level1), filepath.Join(c.root, "usr/local/bin/honeyant"))
		c.write("/etc/systemd/system/honeyant.service", released.File(t, released.Level1, "dist/"+nodeUnit))
		if i == 0 {
			out := c.do("sh", "-c", "honeyant init --json --capacity 1GiB --advertise "+f.hosts[i]+":7268 2>/dev/null")
			check(t, json.Unmarshal([]byte(out), &made))
		} else {
			c.do("honeyant", "join", f.hosts[0], "--token", made.Join.Token, "--capacity", "1GiB", "--advertise", f.hosts[i]+":7268")
		}
		c.do("systemctl", "enable", "--now", "honeyant")
		c.do("mkdir", "-p", "/srv/colony")
		c.until(time.Minute, "the mount", func() bool { _, err := c.try("honeyant", "mount", "/srv/colony"); return err == nil })
	}
	f.machines[0].do("sh", "-c", "echo kept >/srv/colony/box1-1")
	f.must(program, append([]string{"upgrade", "--yes"}, f.hosts...)...)
	for _, file := range dist.Files("systemd", dist.Program) {
		if got := f.machines[0].read(file.Path); got != file.Text {
			t.Errorf("after the upgrade %s is:\n%s", file.Path, got)
		}
	}
	if got := f.machines[2].do("cat", "/srv/colony/box1-1"); got != "kept\n" {
		t.Errorf("the file has %q", got)
	}
	f.machines[1].do("sh", "-c", "exec 9</srv/colony/box1-1 && systemctl restart honeyant 9<&- && cat <&9")
	f.machines[1].do("sh", "-c", "honeyant umount /srv/colony && rmdir /srv/colony")
	if out, err := f.say(program, "upgrade", "--finish", f.hosts[0]); err != nil || !strings.Contains(out, "uses all formats") && !strings.Contains(out, "are used in") {
		t.Errorf("%s, %v", out, err)
	}
}

// versions checks that all machines run a version.
func (f *fleet) versions(want string) {
	f.t.Helper()
	for i, c := range f.machines {
		if got := c.do("honeyant", "--version"); !strings.HasPrefix(got, "honeyant "+want+" ") {
			f.t.Errorf("box%d runs %s", i+1, got)
		}
	}
}

// isBare checks that nothing of honeyant is on a machine.
func (c *container) isBare() {
	c.t.Helper()
	left, _ := c.try("sh", "-c", "ls -d /usr/local/bin/honeyant* /var/lib/honeyant* /etc/systemd/system/honeyant* /etc/systemd/system/*/honeyant* "+
		"/etc/needrestart/conf.d/honeyant* /etc/init.d/honeyant /etc/runlevels/*/honeyant /srv/colony /var/log/honeyant* 2>/dev/null; pidof honeyant")
	if left != "" {
		c.t.Errorf("there is left: %s", left)
	}
}

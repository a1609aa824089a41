package systemd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/test/internal/released"
)

// addBusyBox boots a machine without GNU tools, systemd or OpenSSH. The script runs first.
func (f *fleet) addBusyBox(arch, script string) *container {
	root, err := filepath.Abs("../../bin/busybox-" + arch)
	check(f.t, err)
	if _, err := os.Stat(root + "/etc/os-release"); err != nil {
		check(f.t, os.RemoveAll(root))
		run(f.t, "./busybox.sh", root, arch)
	}
	return f.addSystem(root, "--as-pid2", "sh", "-c", script+"\nexec dropbear -RFE")
}

func (f *fleet) must(program string, args ...string) {
	f.t.Helper()
	if _, err := f.say(program, args...); err != nil {
		f.t.Fatal(err)
	}
}

// TestOpenRC: a machine with BusyBox and Dropbear gets the script of 0.2.0 replaced. Open files go
// on through a restart and a crash, and the daemon stops between a service and the network.
func TestOpenRC(t *testing.T) {
	needContainers(t)
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	f := newFleet(t, 1)
	c := f.addBusyBox("amd64", "mkdir /run/openrc; touch /run/openrc/softlevel; openrc default")
	f.must(program, "up", "--capacity", "256MiB", f.hosts[0])
	script := dist.Files("openrc", dist.Program)[0]
	c.write(script.Path, released.File(t, released.Level2, "dist/honeyant.openrc"))
	c.do("sh", "-c", "echo kept >/srv/colony/file")
	for _, end := range []string{"rc-service honeyant restart", "kill -9 $(cat /run/openrc/options/honeyant/child_pid)"} {
		c.do("sh", "-c", "exec 9>>/srv/colony/file && "+end+" 9<&- && echo more >&9")
	}
	if got := c.read(script.Path); got != script.Text {
		t.Errorf("the script is:\n%s", got)
	}

	for name, text := range map[string]string{
		"app":       "depend() { use honeyant; }\nstop() { echo saved >>/srv/colony/file; }",
		"tailscale": "stop() { ! honeyant status >/dev/null 2>&1 && touch /run/after-the-daemon; }",
	} {
		c.write("/etc/init.d/"+name, "#!/sbin/openrc-run\nstart() { :; }\n"+text+"\n")
		c.do("chmod", "+x", "/etc/init.d/"+name)
		c.do("rc-update", "add", name, "default")
	}
	c.do("sh", "-ec", "rc-update --update; openrc default; mkdir /etc/runlevels/off; openrc off; test -e /run/after-the-daemon; rc-service honeyant start")
	if got := c.do("cat", "/srv/colony/file"); got != "kept\nmore\nmore\nsaved\n" {
		t.Errorf("the file has %q", got)
	}
}

// TestMixedFleet has Debian with systemd, BusyBox with OpenRC, and an emulated arm64 machine.
func TestMixedFleet(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "mixed" {
		t.Skip("run by make suite NAME=mixed")
	}
	if _, err := os.Stat("/proc/sys/fs/binfmt_misc/qemu-aarch64"); err != nil {
		t.Skip("cannot run arm64 programs (apt-get install qemu-user-static)")
	}
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	f := newFleet(t, 3)
	f.add(true)
	openrc := f.addBusyBox("amd64", "mkdir /run/openrc; touch /run/openrc/softlevel; openrc default")
	arm := f.addBusyBox("arm64", "")
	f.must(program, append([]string{"up", "--capacity", "1GiB"}, f.hosts...)...)
	if got := arm.do("honeyant", "version"); !strings.Contains(got, "arm64") {
		t.Errorf("the arm64 machine runs %s", got)
	}
	for i, c := range f.machines {
		want := c.do("sh", "-c", "head -c 6000000 /dev/urandom | tee /srv/colony/big | md5sum")
		if got := f.machines[(i+1)%3].do("sh", "-c", "md5sum </srv/colony/big"); got != want {
			t.Errorf("box%d wrote %s, the next one reads %s", i+1, want, got)
		}
	}

	f.work()
	f.must(laterProgram(t), "upgrade", f.hosts[1])
	const daemon = "$(cat /run/openrc/options/honeyant/child_pid)"
	for _, end := range []string{"rc-service honeyant restart", "kill -9 " + daemon} {
		openrc.do("sh", "-c", "exec 9</srv/colony/box1-1 && "+end+" 9<&- && sync /srv/colony/big && cat <&9")
	}
	for i, errors := range f.rest() {
		if len(errors) > 0 {
			t.Errorf("programs on box%d got errors: %q", i+1, errors)
		}
	}

	f.must(program, "down", "--yes", f.hosts[2])
	arm.isBare()
	f.must(program, "down", "--yes", f.hosts[1])
	openrc.isBare()

	f.must(program, "up", "--capacity", "0", f.hosts[0], f.hosts[1])
	f.machines[0].do("honeyant", "node", "remove", "--yes", openrc.status().Self)
	openrc.until(2*time.Minute, "the removed machine to rest", func() bool {
		out, _ := openrc.try("rc-service", "honeyant", "status")
		return strings.Contains(out, "stopped")
	})
}

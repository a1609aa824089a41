package systemd_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/internal/released"
)

// backDeadline bounds the return of a daemon. It is below the minute for which the holder waits.
const backDeadline = 50 * time.Second

// saver is a service with a locked file open on the mount. It appends numbers without fsync, and
// takes its time to save when it is stopped. It notes on the local disk what it was told.
const saver = `#!/bin/bash
name=$1 stop=
exec 2>>/var/tmp/errors 3>>/srv/colony/$name || exit
flock 3
put() { echo "$1" >&3 && echo "$1" >>/var/tmp/$name.acknowledged; }
trap stop=yes TERM
for ((n = 0; ; n++)); do
  put $n
  [ -z "$stop" ] || break
  sleep 0.1
done
sleep $2
put saved && sync /srv/colony/$name && echo $name >>/var/tmp/saved
`

// savers are the ways in which units depend on the mount. Each takes longer to save than the one
// before, so that none is protected by the daemon's wait for another.
var savers = []struct{ name, lines string }{
	{"documented", "Requires=honeyant-mount@srv-colony.service\nAfter=honeyant-mount@srv-colony.service"},
	{"after", "After=honeyant.service"}, // what 0.1.0 advised
	{"unordered", ""},                   // a container, a login, Samba
}

// found makes a colony of one with a mount, and starts the savers.
func (c *container) found() {
	c.t.Helper()
	c.do("honeyant", "init", "--listen", "127.0.0.1:7268", "--advertise", "127.0.0.1:7268", "--capacity", "256MiB")
	c.do("systemctl", "enable", "--now", nodeUnit)
	c.do("honeyant", "mount", "/srv/colony")
	c.startSavers()
}

func (c *container) startSavers() {
	c.t.Helper()
	c.write("/usr/local/bin/saver", saver)
	c.do("chmod", "+x", "/usr/local/bin/saver")
	for i, s := range savers {
		c.write("/etc/systemd/system/"+s.name+".service",
			fmt.Sprintf("[Unit]\n%s\nIgnoreOnIsolate=yes\n[Service]\nExecStart=/usr/local/bin/saver %s %d\nKillMode=mixed\n", s.lines, s.name, 1+2*i))
	}
	c.do("systemctl", "daemon-reload")
	for _, s := range savers {
		c.do("systemctl", "start", s.name)
	}
	c.saversWrite()
}

// saversWrite waits for another write of each saver, and checks that none has had an error.
func (c *container) saversWrite() {
	c.t.Helper()
	for _, s := range savers {
		path := "/var/tmp/" + s.name + ".acknowledged"
		before := c.read(path)
		c.until(backDeadline, s.name+" to write", func() bool { return c.read(path) != before || c.read("/var/tmp/errors") != "" })
	}
	if said := c.read("/var/tmp/errors"); said != "" {
		c.t.Fatalf("services have errors: %.500s\n%s", said, c.journal())
	}
}

// unnoticed checks that the savers go on through an event, as the same processes, with their locks.
func (c *container) unnoticed(event func()) {
	c.t.Helper()
	processes := func() (all []string) {
		for _, s := range savers {
			all = append(all, c.property(s.name, "MainPID"))
		}
		return all
	}
	before := processes()
	event()
	c.saversWrite()
	if after := processes(); fmt.Sprint(after) != fmt.Sprint(before) {
		c.t.Fatalf("the services were %v and are %v\n%s", before, after, c.journal())
	}
	if out, err := c.try("flock", "--nonblock", "/srv/colony/documented", "true"); err == nil {
		c.t.Errorf("another program gets a service's lock: %s", out)
	}
}

// endDaemon runs a command that ends the daemon, and waits for the next one.
func (c *container) endDaemon(command ...string) {
	c.t.Helper()
	old := c.property(nodeUnit, "MainPID")
	c.do(command...)
	c.until(backDeadline, "the next daemon", func() bool {
		return c.property(nodeUnit, "MainPID") != old && c.property(nodeUnit, "SubState") == "running"
	})
}

func (c *container) crash() {
	c.endDaemon("systemctl", "kill", "--kill-who=main", "-s", "KILL", nodeUnit)
}

// holder returns the process of the holder, or "".
func (c *container) holder() string {
	out, _ := c.try("pgrep", "-f", "honeyant --dir /var/lib/honeyant hold$")
	return strings.TrimSpace(out)
}

// needrestart replaces the program's file and runs what apt runs afterwards. Then it asks for the
// holder's restart by hand. Neither daemon nor holder may be touched.
func (c *container) needrestart() {
	c.t.Helper()
	before := c.holder() + " " + c.property(nodeUnit, "MainPID")
	c.do("sh", "-ec", "cd /usr/local/bin; cp honeyant new; mv new honeyant")
	said := c.do("needrestart", "-l", "-r", "a")
	if !strings.Contains(said, nodeUnit) || strings.Contains(said, "honeyant-holder") {
		c.t.Errorf("needrestart must name the daemon, and not the holder: %s", said)
	}
	if out, err := c.try("systemctl", "restart", "honeyant-holder-*"); err == nil {
		c.t.Errorf("systemd restarts the holder: %s", out)
	}
	if after := c.holder() + " " + c.property(nodeUnit, "MainPID"); after != before {
		c.t.Errorf("holder and daemon were %s and are %s: %s", before, after, said)
	}
}

// saved checks that services have saved, and that the colony has all that they were told it has.
func (c *container) saved(names ...string) {
	c.t.Helper()
	c.do("honeyant", "mount", "--wait", "/srv/colony")
	for _, name := range names {
		if !strings.Contains(c.read("/var/tmp/saved"), name+"\n") {
			c.t.Errorf("%s could not save: %s\n%s", name, c.read("/var/tmp/errors"), c.journal())
		}
		if got, want := c.do("cat", "/srv/colony/"+name), c.read("/var/tmp/"+name+".acknowledged"); got != want {
			c.t.Errorf("%s has %d bytes, and %d were acknowledged", name, len(got), len(want))
		}
	}
	c.do("rm", "-f", "/var/tmp/saved")
}

// rebootSaves reboots under the savers. The network must outlast the daemon.
func (c *container) rebootSaves() {
	c.t.Helper()
	const network = "[Unit]\n%s\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStop=sh -c 'echo %%N $(systemctl is-active honeyant) >>/var/tmp/network'\n"
	c.write("/etc/systemd/system/interface.service", fmt.Sprintf(network, "Wants=network.target\nBefore=network.target"))
	c.write("/etc/systemd/system/wg-quick@.service", fmt.Sprintf(network, "After=network-online.target"))
	c.do("systemctl", "daemon-reload")
	c.do("systemctl", "start", "interface", "wg-quick@wg0")
	c.reboot()
	c.saved("documented", "after", "unordered")
	if got := c.read("/var/tmp/network"); strings.Count(got, " inactive\n") != 2 {
		c.t.Errorf("when the network went down, the daemon was:\n%s", got)
	}
}

// TestServices: services on a mount keep running and keep their data, whatever happens to the
// daemon and the holder.
func TestServices(t *testing.T) {
	c := boot(t)
	c.found()
	unnoticed := func(event func()) func(*container) { return func(*container) { c.unnoticed(event) } }
	restart := func() { c.endDaemon("systemctl", "restart", nodeUnit) }
	c.parts(
		part{"crash", unnoticed(c.crash)},
		part{"restart", unnoticed(restart)},
		part{"SIGTERM for the daemon", unnoticed(func() { c.endDaemon("kill", c.property(nodeUnit, "MainPID")) })},
		part{"needrestart", unnoticed(func() { c.needrestart(); restart() })},
		part{"SIGTERM for the holder", unnoticed(func() {
			holder := c.holder()
			for range 2 {
				c.do("kill", holder)
				c.saversWrite()
			}
			if now := c.holder(); now != holder {
				c.t.Errorf("the holder was %q and is %q", holder, now)
			}
			c.crash()
		})},
		part{"SIGKILL for the holder", unnoticed(func() {
			c.do("kill", "-9", c.holder())
			c.until(backDeadline, "another holder", func() bool { return strings.Contains(c.journal(), "a new one has the mounts") })
			c.crash()
		})},
		part{"second holder", unnoticed(func() {
			if out, err := c.try("honeyant", "hold"); err == nil || !strings.Contains(out, "has a holder already") {
				c.t.Errorf("%v: %s", err, out)
			}
			restart()
		})},
		part{"isolate", unnoticed(func() {
			c.do("systemctl", "add-wants", "multi-user.target", "documented")
			c.do("systemctl", "isolate", "multi-user.target")
			c.do("rm", "/etc/systemd/system/multi-user.target.wants/documented.service")
			c.crash()
		})},
		part{"crash during a save", func(*container) {
			c.do("systemctl", "--no-block", "stop", "documented")
			c.crash()
			c.until(backDeadline, "the service to stop", func() bool { return c.property("documented", "ActiveState") == "inactive" })
			c.saved("documented")
			c.startSavers()
		}},
		part{"stop", func(*container) {
			c.do("systemctl", "stop", "after", "unordered")
			c.do("systemctl", "stop", nodeUnit)
			if s := c.property("documented", "ActiveState"); s != "inactive" {
				c.t.Errorf("without the daemon, a service that requires the mount is %s", s)
			}
			c.until(backDeadline, "the holder to end", func() bool { return c.holder() == "" })
			c.do("systemctl", "start", nodeUnit)
			c.saved("documented")
			c.startSavers()
		}},
		part{"stand-in for the Docker driver", func(*container) {
			lists := func() bool {
				out, err := c.try("curl", "-sf", "-d{}", "--unix-socket", "/run/docker/plugins/honeyant.sock", "http://plugin/VolumeDriver.List")
				return err == nil && strings.TrimSpace(out) == "{}"
			}
			c.write("/run/docker.pid", "1") // an engine is running
			c.until(backDeadline, "the driver", lists)
			c.do("systemctl", "stop", "after", "unordered")
			c.do("systemctl", "stop", nodeUnit)
			c.until(backDeadline, "an answer without the daemon", lists)
			c.do("rm", "/run/docker.pid")
			c.until(backDeadline, "the stand-in to end", func() bool { return c.do("systemctl", "list-units", "--no-legend", "honeyant-docker-*") == "" })
			c.do("systemctl", "start", nodeUnit)
			c.saved("documented")
			c.startSavers()
		}},
		part{"reboot", (*container).rebootSaves},
		part{"warning", func(*container) {
			c.do("systemd-run", "--unit=bound", "--property=Requires="+nodeUnit, "sleep", "infinity")
			restart()
			if said := c.journal(); !strings.Contains(said, "units=bound.service") {
				c.t.Errorf("no warning of a unit that requires the daemon: %s", said)
			}
		}},
	)
}

// installRelease puts 0.2.0 on a machine as its `up` did.
func (c *container) installRelease() {
	c.t.Helper()
	run(c.t, "install", "-D", released.Program(c.t, released.Level2), filepath.Join(c.root, "usr/local/bin/honeyant"))
	for _, unit := range []string{nodeUnit, "honeyant-mount@.service"} {
		c.write("/etc/systemd/system/"+unit, released.File(c.t, released.Level2, "dist/"+unit))
	}
	c.do("systemctl", "daemon-reload")
}

// TestServicesOfTheSecondRelease: however 0.2.0 is replaced, its units are corrected.
func TestServicesOfTheSecondRelease(t *testing.T) {
	needContainers(t)
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	for name, upgrade := range map[string]func(*fleet, *container){
		"upgrade": func(f *fleet, _ *container) { f.must(program, "upgrade", "--yes", f.hosts[0]) },
		"make install": func(_ *fleet, c *container) {
			c.do("systemctl", "stop", nodeUnit)
			run(c.t, "make", "-C", "../..", "install", "DESTDIR="+c.root)
			c.do("systemctl", "daemon-reload")
			c.do("systemctl", "start", nodeUnit)
		},
		"copied by hand": func(_ *fleet, c *container) {
			c.do("systemctl", "stop", nodeUnit)
			run(c.t, "install", program, filepath.Join(c.root, "usr/local/bin/honeyant"))
			c.do("systemctl", "start", nodeUnit)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t, 1)
			f.add(true)
			c := f.machines[0]
			c.installRelease()
			c.found()
			c.do("systemctl", "stop", "documented", "after", "unordered")
			upgrade(f, c)
			c.saved("documented", "after", "unordered")
			c.startSavers()
			c.unnoticed(c.needrestart)
			c.unnoticed(c.crash)
			c.rebootSaves()
		})
	}
}

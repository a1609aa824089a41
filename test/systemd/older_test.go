// This file tests `honeyant upgrade` on a colony whose machines must all stop.

package systemd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/test/internal/released"
)

func TestFleetOfAnOlderRelease(t *testing.T) {
	needContainers(t)
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	f := newFleet(t, 3)
	for range 3 {
		f.add(true)
	}
	f.must(released.Program(t, released.Level7), append([]string{"up", "--capacity", "1GiB", "--allow", "services"}, f.hosts[0])...)
	f.must(released.Program(t, released.Level7), append([]string{"up", "--capacity", "1GiB"}, f.hosts...)...)
	one, last := f.machines[0], f.machines[2]
	last.startSavers()
	last.do("systemctl", "stop", "after", "unordered") // nothing tells them that the mount ends
	one.do("sh", "-ec", "mkdir /srv/colony/app; honeyant service add /srv/colony/app -- sleep infinity")
	runner := func() string {
		out, _ := one.try("systemctl", "show", "--value", "-p", "MainPID", "honeyant-service-*")
		return strings.TrimSpace(out)
	}
	holder, oldRunner, daemon := one.holder(), runner(), one.property(nodeUnit, "MainPID")

	for want, args := range map[string][]string{
		"you have not named": {"--yes", f.hosts[0], f.hosts[1]},
		"add --yes":          f.hosts,
	} {
		if out, err := f.say(program, append([]string{"upgrade"}, args...)...); err == nil || !strings.Contains(out, want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
	if now := one.property(nodeUnit, "MainPID"); now != daemon {
		t.Fatalf("a refused upgrade has replaced the daemon %s by %s", daemon, now)
	}

	f.machines[1].do("sh", "-c", "head -c 20000000 /dev/urandom | tee /var/tmp/unsynced >/srv/colony/unsynced")
	f.must(program, append([]string{"upgrade", "--yes"}, f.hosts...)...)
	f.machines[1].do("cmp", "/var/tmp/unsynced", "/srv/colony/unsynced")
	last.until(backDeadline, "the service on the mount", func() bool { return last.property("documented", "ActiveState") == "active" })
	last.do("systemctl", "stop", "documented")
	last.saved("documented")
	one.until(backDeadline, "a new runner", func() bool { now := runner(); return now != "" && now != "0" && now != oldRunner })
	if now := one.holder(); now == holder || now == "" {
		t.Errorf("the holder was %q and is %q", holder, now)
	}
	if out := one.do("honeyant", "upgrade"); !strings.Contains(out, "The colony uses") || strings.Contains(out, "held back") {
		t.Errorf("the upgrade has not finished: %s", out)
	}
	one.do("honeyant", "fsck")
}

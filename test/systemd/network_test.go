package systemd_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestFleetAcrossClouds goes through a first week. Each machine's default route leads into a
// network of its own, root's key on one asks for another user, the first port is closed, and a
// machine dies.
func TestFleetAcrossClouds(t *testing.T) {
	needContainers(t)
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	f := newFleet(t, 4)
	for i, m := range f.places {
		for _, line := range []string{"link add own up type veth peer name far", "link set far up",
			fmt.Sprintf("addr add 172.26.%d.5/24 dev own", i), fmt.Sprintf("route replace default via 172.26.%d.1", i)} {
			run(t, "ip", append([]string{"-n", m.Namespace()}, strings.Fields(line)...)...)
		}
		f.add(true)
	}
	f.machines[1].do("sh", "-ec", `useradd -m -p '*' cloud; cp -r /root/.ssh ~cloud; chown -R cloud ~cloud; rm -f /run/nologin
		echo 127.0.1.1 box2 >>/etc/hosts # or sudo waits for a name server
		echo 'cloud ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/cloud
		sed -i 's|^|command="sh /root/refuse" |' /root/.ssh/authorized_keys`)
	f.machines[1].write("/root/refuse", `echo 'Please login as the user "cloud" rather than the user "root".'; echo; exit 142`)
	up := append([]string{"up", "--capacity", "1GiB"}, f.hosts[:3]...)

	f.places[0].ClosePort(true)
	if out, err := f.say(program, up[:len(up)-1]...); err == nil || !strings.Contains(out, "Open port 7268/tcp on "+f.hosts[0]) {
		t.Error("a closed port is not named")
	}
	f.places[0].ClosePort(false)
	if out, err := f.say(program, up...); err != nil || !strings.Contains(out, "Any one machine can fail") {
		t.Fatal(err)
	}
	for i, n := range f.machines[0].status().Nodes {
		if n.Address != f.hosts[i]+":7268" {
			t.Errorf("%s announces %s", n.ID, n.Address)
		}
	}
	f.machines[0].do("sh", "-c", "echo honey >/srv/colony/pot && sync /srv/colony/pot")

	f.places[0].Cut(true)
	f.machines[1].until(time.Minute, "the death to be noticed", func() bool {
		out, _ := f.machines[1].try("honeyant", "node", "ls")
		return strings.Contains(out, " down ")
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if out, err := f.person.Command(ctx, program, "node", "ls").CombinedOutput(); err != nil || !strings.Contains(string(out), "box3") {
		t.Errorf("on the person's machine: %v: %s", err, out)
	}
	if _, err := f.say(program, append([]string{"up", "--capacity", "1GiB", "--replace", "box1"}, f.hosts[1:]...)...); err != nil {
		t.Fatal(err)
	}
	if s := f.machines[3].status(); len(s.Nodes) != 3 || f.machines[3].do("cat", "/srv/colony/pot") != "honey\n" {
		t.Errorf("after the replacement: %+v", s.Nodes)
	}
}

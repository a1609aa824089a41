package systemd_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
)

// TestFleetBehindNAT: one command takes three bare machines to a mounted colony, though the first
// two in its list are behind routers and have the same address there.
func TestFleetBehindNAT(t *testing.T) {
	needContainers(t)
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	f := newFleetWithNAT(t, 3, 2)
	for range 3 {
		f.add(true)
	}
	vps, home, office := f.machines[0], f.machines[1], f.machines[2]
	up := []string{"up", "--capacity", "1GiB", f.hosts[1], f.hosts[2], f.hosts[0]}
	out, err := f.say(program, up...)
	if err != nil || strings.Count(out, "is behind NAT") != 2 || !strings.Contains(out, "relayed by n1") || strings.Contains(out, "can fail") {
		t.Fatal(err)
	}
	home.do("sh", "-c", "head -c 3000000 /dev/urandom >/root/pot && cp /root/pot /srv/colony/pot && sync /srv/colony/pot")
	sum := home.do("sh", "-c", "cksum </root/pot")
	for _, c := range []*container{office, vps} {
		if got := c.do("sh", "-c", "cksum </srv/colony/pot"); got != sum {
			t.Errorf("read %s, wrote %s", got, sum)
		}
	}
	var s api.Status
	office.until(time.Minute, "two copies, and three voters", func() bool {
		out, _ := office.try("honeyant", "status", "--json")
		s = api.Status{}
		return json.Unmarshal([]byte(out), &s) == nil && s.BesidesRelays == 1 && s.Chunks.Total > 0 && s.Chunks.UnderReplicated == 0
	})
	if s.CanLose != 0 || s.Nodes[0].Address != f.hosts[0]+":7268" || s.Nodes[1].Address != "nat" || s.Nodes[2].Address != "nat" {
		t.Errorf("%+v", s)
	}
	if out, err := f.say(program, up...); err != nil || strings.Contains(out, "joins") || strings.Contains(out, "announces") {
		t.Errorf("the second run: %v", err)
	}
}

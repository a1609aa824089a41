package rent

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/cloud"
)

// Machines are rented in the account that doctl uses.
func TestTokenOfDoctl(t *testing.T) {
	const config = "access-token: first\nauth-contexts:\n  work: second\n  \"home\": third\ncompute:\n  droplet:\n    create:\n      size: x\ncontext: %s\noutput: text\n"
	for context, want := range map[string]string{"default": "first", "work": "second", "home": "third", `""`: "first", "gone": ""} {
		if got := doctlToken(fmt.Sprintf(config, context)); got != want {
			t.Errorf("context %s: %q, want %q", context, got, want)
		}
	}
}

func TestADoctlFileInAnotherEncodingIsNamed(t *testing.T) {
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME"} {
		t.Setenv(name, t.TempDir())
	}
	t.Setenv("DIGITALOCEAN_ACCESS_TOKEN", "")
	t.Setenv("DIGITALOCEAN_TOKEN", "")
	dir, err := os.UserConfigDir()
	if err == nil {
		err = os.CopyFS(dir, fstest.MapFS{"doctl/config.yaml": {Data: []byte("access-token: a\n# caf\xe9\n")}})
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := accounts(t.Context(), "digitalocean"); !strings.Contains(fmt.Sprint(err), "config.yaml: line 2") {
		t.Error(err)
	}
}

func TestNodesAreFoundOnTheirMachines(t *testing.T) {
	c := &colony{Status: api.Status{Self: "n1"}, at: map[string][]netip.Addr{}}
	for i, n := range []api.NodeStatus{{Name: "home", Address: "192.168.0.5"}, {Name: "web", Address: "203.0.113.1"}, {Name: "ip-172-26-1-2", Address: "10.8.0.3"}, {Name: "ant-1", Address: "10.8.0.4"}, {Name: "mine", Address: "10.8.0.5"}} {
		n.ID = fmt.Sprintf("n%d", i+1)
		c.Nodes, c.at[n.ID] = append(c.Nodes, n), cloud.Addresses(n.Address)
	}
	machines := []cloud.VM{{Name: "a", Public: cloud.Addresses("203.0.113.1")}, {Name: "b", Private: cloud.Addresses("172.26.1.2")}, {Name: "ant-1"}, {Name: "test", Private: cloud.Addresses("172.26.1.3")}}
	for i, want := range []string{"n2", "n3", "n4", ""} {
		if n, _ := c.nodeOf(machines[i]); n.ID != want {
			t.Errorf("on %s there is %q, want %q", machines[i].Name, n.ID, want)
		}
	}
	if got := c.lost(machines); got != "mine (10.8.0.5)" {
		t.Errorf("on no machine: %q", got)
	}
}

func TestProgressIsInWords(t *testing.T) {
	times := cloud.LoadTimes(t.TempDir() + "/none")
	p := &createProgress{names: []string{"ant-1"}, times: times, provider: "lightsail", last: map[string]cloud.Step{}}
	if got, want := p.line(12*time.Second), "ant-1: starting, 12 s so far, usually 60 s"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	times.Add(cloud.Made{VM: cloud.VM{Provider: "lightsail"}, At: map[cloud.Step]time.Duration{cloud.StepSSH: 40 * time.Second, cloud.StepJoin: 65 * time.Second}})
	if got, want := p.line(12*time.Second), "ant-1: starting, 12 s so far, usually 40 s"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	p.names, p.join = []string{"ant-1", "ant-2", "ant-3"}, true
	p.last["ant-2"], p.last["ant-3"] = cloud.StepSSH, cloud.StepJoin
	if got, want := p.line(50*time.Second), "ant-3: ready; ant-2: joining the colony; ant-1: starting, 50 s so far, usually 65 s"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// A machine that joins must reach all others, and private addresses are not reached from elsewhere.
func TestNewVMsAreNearTheColony(t *testing.T) {
	at := cloud.Addresses
	there := []cloud.VM{{Name: "a", Region: "eu-central-1", Private: at("172.26.1.2"), Public: at("203.0.113.1")}, {Name: "b", Region: "us-east-1", Private: at("172.26.9.9")}}
	nodes := func(addresses ...string) *colony {
		c := &colony{Status: api.Status{Self: "n1"}, at: map[string][]netip.Addr{}}
		for i, a := range addresses {
			id := fmt.Sprintf("n%d", i+1)
			c.Nodes = append(c.Nodes, api.NodeStatus{ID: id, Name: id, Address: a + ":7268"})
			c.at[id] = at(a)
		}
		return c
	}
	for _, c := range []struct {
		name, region, chosen, warns string
		nodes                       *colony
	}{
		{"all in one region", "", "eu-central-1", "", nodes("172.26.1.2")},
		{"a zone of it", "eu-central-1b", "eu-central-1b", "", nodes("172.26.1.2")},
		{"in another region", "us-east-1", "us-east-1", "n1 (172.26.1.2:7268)", nodes("172.26.1.2")},
		{"one is elsewhere", "", "eu-central-1", "n2 (172.26.9.9:7268)", nodes("203.0.113.1", "172.26.9.9")},
		{"at home", "", "", "n1 (192.168.0.5:7268)", nodes("192.168.0.5", "198.51.100.7")},
		{"public", "us-east-1", "us-east-1", "", nodes("203.0.113.1", "198.51.100.7")},
	} {
		region := cmp.Or(c.region, c.nodes.region("n1", there))
		if got := c.nodes.privateAddressWarning(region, there); region != c.chosen || (got == "") != (c.warns == "") || !strings.Contains(got, c.warns+".") && got != "" {
			t.Errorf("%s: region %q, warning %q", c.name, region, got)
		}
	}
}

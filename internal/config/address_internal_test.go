package config

import (
	"net/netip"
	"os"
	"strings"
	"testing"
)

func ips(list ...string) (all []netip.Addr) {
	for _, s := range list {
		all = append(all, netip.MustParseAddr(s))
	}
	return all
}

// machineOf is a view of links numbered from 1; the default route goes over link via, unless that
// is 0.
func machineOf(via int, links ...link) view {
	v := view{toward: func(netip.Addr) netip.Addr { return netip.Addr{} }}
	for i, l := range links {
		l.index = i + 1
		v.links = append(v.links, l)
	}
	if via > 0 {
		v.ways = []way{{link: via}}
	}
	return v
}

var (
	loopback = link{name: "lo", kind: "device", addrs: ips("127.0.0.1", "::1")}
	docker0  = link{name: "docker0", kind: "bridge", addrs: ips("172.17.0.1")}
	port     = link{name: "veth12ab", kind: "veth", master: 2, addrs: ips("169.254.1.1")}
	public   = link{name: "eth0", kind: "device", addrs: ips("203.0.113.5", "10.17.0.5", "fe80::1", "2001:db8::5")}
	private  = link{name: "eth1", kind: "device", addrs: ips("10.116.0.3")}
)

// The address is that of the way out, whatever else the machine has.
func TestLikeliestAddress(t *testing.T) {
	lan := link{name: "eth0", kind: "device", addrs: ips("192.168.1.4")}
	for name, c := range map[string]struct {
		v      view
		others []netip.Addr
		want   string
	}{
		"no network":                             {machineOf(0, loopback), nil, "127.0.0.1"},
		"docker on a public server":              {machineOf(4, loopback, docker0, port, public), nil, "203.0.113.5"},
		"docker without a default route":         {machineOf(0, loopback, docker0, port, public), nil, "203.0.113.5"},
		"only docker":                            {machineOf(0, loopback, docker0, port), nil, "127.0.0.1"},
		"an anchor that is listed first":         {machineOf(2, loopback, link{name: "eth0", kind: "device", addrs: ips("10.17.0.5", "203.0.113.5")}), nil, "203.0.113.5"},
		"a private network beside":               {machineOf(2, loopback, public, private), nil, "203.0.113.5"},
		"two networks, none of them the default": {machineOf(0, loopback, public, private), nil, "10.116.0.3"},
		"a bridge that holds the network card":   {machineOf(2, loopback, link{name: "br0", kind: "bridge", addrs: ips("192.168.1.4")}, link{name: "eth0", kind: "device", master: 2}), nil, "192.168.1.4"},
		"such a bridge without a default route":  {machineOf(0, loopback, link{name: "br0", kind: "bridge", addrs: ips("192.168.1.4")}, link{name: "eth0", kind: "device", master: 2}), nil, "192.168.1.4"},
		"inside a container":                     {machineOf(2, loopback, link{name: "eth0", kind: "veth", addrs: ips("172.17.0.2")}), nil, "172.17.0.2"},
		"IPv6 only":                              {machineOf(2, loopback, link{name: "eth0", kind: "device", addrs: ips("fe80::1", "2001:db8::5")}), nil, "2001:db8::5"},
		"a machine at home":                      {machineOf(2, loopback, lan, docker0), nil, "192.168.1.4"},
		"the colony is in the private network":   {machineOf(2, loopback, public, private), ips("10.116.0.2"), "10.116.0.3"},
		"the colony is out of reach":             {machineOf(2, loopback, public, private), ips("10.9.0.2"), "203.0.113.5"},
	} {
		t.Run(name, func(t *testing.T) {
			c.v.toward = func(to netip.Addr) netip.Addr {
				if netip.MustParsePrefix("10.116.0.0/20").Contains(to) {
					return netip.MustParseAddr("10.116.0.3")
				}
				return netip.MustParseAddr("172.17.0.1")
			}
			if got := c.v.likeliest(c.others); got.String() != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

// A node goes on with the address that it had, whatever comes to the machine, until it loses it.
func TestAddressIsKept(t *testing.T) {
	before := machineOf(2, loopback, public)
	later := machineOf(0, loopback, docker0, private, public)
	moved := machineOf(2, loopback, link{name: "eth0", kind: "device", addrs: ips("203.0.113.77")}, docker0)
	c := Default()
	c.Dir = t.TempDir()
	keep := func(v view, known, want string) {
		t.Helper()
		if got, err := c.keepAddress(v, known, nil); err != nil || got != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
	keep(before, "", "203.0.113.5:7268")
	keep(later, "", "203.0.113.5:7268")
	keep(later, "10.116.0.3:7268", "203.0.113.5:7268") // what is kept is newer than the map
	keep(moved, "172.17.0.1:7268", "203.0.113.77:7268")
	if text, err := os.ReadFile(Layout(c.Dir).AddressFile()); err != nil || string(text) != "203.0.113.5\n203.0.113.77\n" {
		t.Errorf("kept: %q, %v", text, err)
	}
	keep(moved, "", "203.0.113.77:7268")
	keep(before, "", "203.0.113.5:7268")                  // the network was only late
	keep(machineOf(0, loopback), "", "203.0.113.77:7268") // there is no network just now
	c.Advertise = "ant.example:99"
	keep(later, "", "ant.example:99")

	// A directory of before, which keeps none: the map's counts if others can reach it.
	for known, want := range map[string]string{
		"10.116.0.3:7268": "10.116.0.3:7268", "172.17.0.1:7268": "203.0.113.5:7268", "10.17.0.5:7268": "203.0.113.5:7268",
		"10.9.9.9:7268": "203.0.113.5:7268", "ant.example:7268": "203.0.113.5:7268", "": "203.0.113.5:7268",
	} {
		c = Default()
		c.Dir = t.TempDir()
		keep(machineOf(4, loopback, docker0, private, public), known, want)
		keep(later, "", want)
	}
}

func TestParseAddress(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1": "10.0.0.1:7268", "10.0.0.1:99": "10.0.0.1:99", "ant.example": "ant.example:7268", "ant.example:99": "ant.example:99",
		"fd00::2": "[fd00::2]:7268", "[fd00::2]": "[fd00::2]:7268", "[fd00::2]:99": "[fd00::2]:99", " 10.0.0.1\n": "10.0.0.1:7268",
		"http://10.0.0.1:7268": "10.0.0.1:7268", "https://ant.example/": "ant.example:7268", "http://[fd00::2]:99/x": "[fd00::2]:99",
		"": "", "7268": "", "ant.example:": "", "ant.example:http": "", "two words": "", "a:b:c": "", "10.0.0.1:70000": "",
	} {
		got, err := ParseAddress(text, DefaultPort)
		if got != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v", text, got, err)
		}
		if err != nil && !strings.Contains(err.Error(), "use ") {
			t.Errorf("%q: %v does not tell what to type", text, err)
		}
	}
}

func TestAddressDoubts(t *testing.T) {
	v := machineOf(2, loopback, public)
	for _, c := range []struct{ listen, advertise, want string }{
		{"0.0.0.0:7268", "", ""},
		{"0.0.0.0:7268", "203.0.113.5:7268", ""},
		{"0.0.0.0:7268", "127.0.0.7:7268", ""},
		{"[::]:7268", "[2001:db8::5]:7268", ""},
		{"127.0.0.1:7268", "", "no other machine can reach it"},
		{"0.0.0.0:7268", "198.51.100.9:7268", "This machine has no address 198.51.100.9"},
	} {
		conf := Default()
		conf.Listen, conf.Advertise = c.listen, c.advertise
		got := strings.Join(conf.addressDoubts(t.Context(), v), "\n")
		if c.want == "" && got != "" || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q", c, got)
		}
	}
	if got := Default().addressDoubts(t.Context(), machineOf(0, loopback)); len(got) != 1 || !strings.Contains(got[0], "--advertise HOST:PORT") {
		t.Errorf("without a network: %q", got)
	}
}

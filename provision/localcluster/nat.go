package localcluster

import (
	"fmt"
)

// Behind every router, the machine has the same address, as in two homes.
const (
	homeHost   = "192.168.1.2"
	homeRouter = "192.168.1.1"
)

// BehindNAT reports whether the machine is one of Options.NAT.
func (m *Machine) BehindNAT() bool {
	o := m.Colony.options
	return m.index < o.Machines && m.index >= o.Machines-o.NAT
}

// wanNamespace has the machine's link to the bridge: its own, or its router's.
func (m *Machine) wanNamespace() string {
	if m.BehindNAT() {
		return m.Namespace() + "-router"
	}
	return m.Namespace()
}

// makeHome puts the machine behind its router, which masquerades and lets in nothing but ssh.
func (m *Machine) makeHome() error {
	ns, router := m.Namespace(), m.wanNamespace()
	m.Address = fmt.Sprint(homeHost, ":", port)
	for _, line := range []string{
		"netns add " + ns,
		fmt.Sprintf("-n %s link add lan up type veth peer name eth0 netns %s", router, ns),
		fmt.Sprintf("-n %s addr add %s/24 dev lan", router, homeRouter),
		fmt.Sprintf("-n %s addr add %s/24 dev eth0", ns, homeHost),
		fmt.Sprintf("-n %s link set eth0 up", ns),
		fmt.Sprintf("-n %s link set lo up", ns),
		fmt.Sprintf("-n %s route add default via %s", ns, homeRouter),
	} {
		if err := ip(line); err != nil {
			return err
		}
	}
	if err := m.onRouter("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward"); err != nil {
		return err
	}
	return m.onRouter("nft", `table ip home {
		chain out { type nat hook postrouting priority srcnat; oifname eth0 masquerade; }
		chain ssh { type nat hook prerouting priority dstnat; iifname eth0 tcp dport 22 dnat to `+homeHost+`; }
		chain in { type filter hook input priority 0; iifname eth0 drop; }
	}`)
}

func (m *Machine) onRouter(line ...string) error {
	return Run("nsenter", append([]string{"--net=/run/netns/" + m.wanNamespace(), "--"}, line...)...)
}

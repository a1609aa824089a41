package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/socket"
)

// port is where machines in namespaces listen.
const port = 7268

// prefix begins the names of the colony's namespaces.
func (c *Colony) prefix() string { return filepath.Base(c.Dir) }

// Bridge names the namespace of the bridge. Each machine's link there has the machine's name.
func (c *Colony) Bridge() string { return c.prefix() + "-br" }

// Namespace names the machine's network namespace. Its interface is eth0.
func (m *Machine) Namespace() string     { return m.Colony.prefix() + "-" + m.Name }
func (m *Machine) namespaceFile() string { return "/run/netns/" + m.Namespace() }

// host by default looks like the address of a rented server. It exists only behind the bridge.
func (c *Colony) host(n int) string { return fmt.Sprint(cmp.Or(c.options.Subnet, "203.0.113"), ".", n) }

func (m *Machine) host() string     { return m.Colony.host(m.index + 1) }
func (m *Machine) hardware() string { return fmt.Sprintf("02:78:00:00:00:%02x", m.index+1) }

// connect gives the machines their addresses.
func (c *Colony) connect() error {
	if c.options.Namespaces {
		return c.makeBridge()
	}
	subnet := fmt.Sprintf("127.%d.%d.", 1+rand.N(254), rand.N(256))
	for i, m := range c.Machines {
		var err error
		if m.Address, err = socket.FreeAddress(fmt.Sprint(subnet, i+1)); err != nil {
			return err
		}
	}
	return nil
}

// makeBridge puts a bridge in a namespace of its own, and the machines behind it. Neighbours are
// permanent, so a cut is a black hole that nobody reports, as behind a router.
func (c *Colony) makeBridge() error {
	br := c.Bridge()
	script := []string{"netns add " + br, "-n " + br + " link add br0 up type bridge"}
	for _, m := range c.Machines {
		m.Address = fmt.Sprint(m.host(), ":", port)
		ns := m.wanNamespace()
		script = append(script,
			"netns add "+ns,
			fmt.Sprintf("-n %s link add %s up master br0 type veth peer name eth0 netns %s", br, m.Name, ns),
			fmt.Sprintf("-n %s link set eth0 address %s up", ns, m.hardware()),
			fmt.Sprintf("-n %s addr add %s/24 dev eth0", ns, m.host()),
			fmt.Sprintf("-n %s link set lo up", ns))
		for _, to := range c.Machines {
			if to != m {
				script = append(script, m.neighbour(to, to.hardware()))
			}
		}
	}
	for _, line := range script {
		if err := ip(line); err != nil {
			return err
		}
	}
	for _, m := range c.Machines {
		if m.BehindNAT() {
			if err := m.makeHome(); err != nil {
				return err
			}
		}
	}
	return nil
}

// Serve runs a web server on the bridge until the test ends, and returns its URL. Only the machines
// can reach it. A colony has one at most.
func (c *Colony) Serve(h http.Handler) string {
	host := c.host(254)
	c.Machines[0].needNamespace()
	c.Must(ip(fmt.Sprintf("-n %s addr add %s/24 dev br0", c.Bridge(), host)))
	var l net.Listener
	c.Must(inNamespace(c.Bridge(), func() (err error) { l, err = net.Listen("tcp4", host+":0"); return }))
	server := &http.Server{Handler: h}
	go server.Serve(l)
	c.T.Cleanup(func() { server.Close() })
	return "http://" + l.Addr().String()
}

// Dialer connects from a machine's network.
type Dialer struct{ From *Machine }

// DialContext takes an address that needs no lookup.
func (d Dialer) DialContext(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = inNamespace(d.From.Namespace(), func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// inNamespace calls open in a namespace. Its thread must come back: it may be the main one, and the
// sweep kills every process whose main thread is there.
func inNamespace(namespace string, open func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err1 := os.Open("/proc/thread-self/ns/net")
	there, err2 := os.Open("/run/netns/" + namespace)
	defer home.Close()
	defer there.Close()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	return errors.Join(open(), unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
}

func (m *Machine) neighbour(to *Machine, hardware string) string {
	return fmt.Sprintf("-n %s neigh replace %s lladdr %s dev eth0 nud permanent", m.wanNamespace(), to.host(), hardware)
}

func ip(args string) error { return Run("ip", strings.Fields(args)...) }

// needNamespace keeps network faults away from the host's own network.
func (m *Machine) needNamespace() {
	if !m.Colony.options.Namespaces {
		m.Colony.T.Fatalf("a network fault needs Options.Namespaces")
	}
}

// Cut pulls the machine's cable, or plugs it in again.
func (m *Machine) Cut(cut bool) {
	m.needNamespace()
	state := "up"
	if cut {
		state = "down"
	}
	m.Colony.Must(ip(fmt.Sprintf("-n %s link set %s %s", m.Colony.Bridge(), m.Name, state)))
}

// Lose drops what the machine sends to another one, or delivers it again.
func (m *Machine) Lose(to *Machine, lost bool) {
	m.needNamespace()
	hardware := to.hardware()
	if lost {
		hardware = "02:78:ff:ff:ff:ff" // nobody's
	}
	m.Colony.Must(ip(m.neighbour(to, hardware)))
}

// ClosePort drops all that comes to the daemon's port, or opens it again. The machine's own
// connections still work. It needs nft.
func (m *Machine) ClosePort(closed bool) {
	m.needNamespace()
	rules := "delete table ip closed"
	if closed {
		rules = fmt.Sprintf("table ip closed { chain in { type filter hook input priority 0; iif eth0 tcp dport %d drop; }; }", port)
	}
	if out, err := m.Command(context.Background(), "nft", rules).CombinedOutput(); err != nil {
		m.Colony.T.Fatalf("nft %s: %v: %s", rules, err, out)
	}
}

// ForceCubic gives all new connections CUBIC, whatever the host prefers or a program asks for.
func (c *Colony) ForceCubic() {
	for _, m := range c.Machines {
		m.needNamespace()
		c.Must(ip(fmt.Sprintf("-n %s route replace %s/24 dev eth0 congctl lock cubic", m.Namespace(), c.host(0))))
	}
}

// Throttle limits the machine's link in each direction. It needs tc.
func (m *Machine) Throttle(mbit int) {
	m.needNamespace()
	const shape = "-n %s qdisc replace dev %s root tbf rate %dmbit burst 64kb latency 50ms"
	m.Colony.Must(Run("tc", strings.Fields(fmt.Sprintf(shape, m.Namespace(), "eth0", mbit))...))
	m.Colony.Must(Run("tc", strings.Fields(fmt.Sprintf(shape, m.Colony.Bridge(), m.Name, mbit))...))
}

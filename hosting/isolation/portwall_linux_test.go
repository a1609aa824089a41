package isolation

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const port, owner, neighbour = 8080, 70001, 70002

func ip(t *testing.T, lines ...string) {
	t.Helper()
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// newNetwork moves the test's thread to a new network. It returns the way back there.
func newNetwork(t *testing.T) (path string, enter func()) {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skip("needs a network of its own: ", err)
	}
	fd, err := unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY, 0) // ip inherits it
	must(t, err)
	f := os.NewFile(uintptr(fd), "network")
	t.Cleanup(func() { f.Close() })
	return fmt.Sprint("/proc/self/fd/", fd), func() { must(t, unix.Setns(fd, unix.CLONE_NEWNET)) }
}

func listenAs(t *testing.T, user int) net.Listener {
	must(t, unix.Setfsuid(user))
	l, err := net.Listen("tcp", ":8080")
	must(t, errors.Join(err, unix.Setfsuid(0)))
	t.Cleanup(func() { l.Close() })
	return l
}

func wantReach(t *testing.T, want bool, hosts ...string) {
	t.Helper()
	patience := map[bool]time.Duration{true: 20 * time.Second, false: 200 * time.Millisecond}[want]
	for _, host := range hosts {
		conn, err := net.DialTimeout("tcp", net.JoinHostPort(host, "8080"), patience)
		if err == nil {
			conn.Close()
		}
		if (err == nil) != want {
			t.Errorf("%s is reached: %v, want %v: %v", host, err == nil, want, err)
		}
	}
}

// twoNetworks leaves the test on the machine, which is 10.0.0.1. The stranger is 10.0.0.2.
func twoNetworks(t *testing.T) (asMachine, asStranger func()) {
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs iproute2")
	}
	runtime.LockOSThread() // for good, so the thread ends with the test
	outside, asStranger := newNetwork(t)
	_, asMachine = newNetwork(t)
	ip(t, "link set lo up", "link add name in0 type veth peer name out0 netns "+outside,
		"address add 10.0.0.1/24 dev in0", "address add fd00::1/64 dev in0 nodad", "link set in0 up")
	asStranger()
	ip(t, "link set lo up", "address add 10.0.0.2/24 dev out0", "address add fd00::2/64 dev out0 nodad", "link set out0 up")
	listenAs(t, 0)
	asMachine()
	return asMachine, asStranger
}

func TestOnlyThisMachineReachesTheRightfulServer(t *testing.T) {
	asMachine, asStranger := twoNetworks(t)
	server := listenAs(t, owner)
	asStranger()
	wantReach(t, true, "10.0.0.1", "fd00::1")

	asMachine()
	wall, err := PortWall{Port: port, Servers: []UserRange{{5, 6}, {owner, owner}}}.Raise()
	must(t, err)
	wantReach(t, true, "127.0.0.1", "::1", "10.0.0.2", "fd00::2")
	_ = exec.Command("nft", "flush", "ruleset").Run() // in the test's own network, if nft is installed
	asStranger()
	wantReach(t, false, "10.0.0.1", "fd00::1")

	asMachine()
	server.Close()
	listenAs(t, neighbour)
	wantReach(t, false, "127.0.0.1", "::1")
	must(t, wall.Close())
	wantReach(t, true, "127.0.0.1")
	asStranger()
	wantReach(t, true, "10.0.0.1", "fd00::1")
}

func TestOnlyTheCallersReachAGuardedAddress(t *testing.T) {
	twoNetworks(t)
	listenAs(t, owner)
	guarded := []netip.AddrPort{netip.MustParseAddrPort("0.0.0.0:8080"), netip.MustParseAddrPort("[fd00::2]:0")}
	for n := range uint16(1000) { // as for a published range
		guarded = append(guarded, netip.AddrPortFrom(netip.MustParseAddr("10.0.0.2"), 9000+n))
	}
	wall, err := PortWall{Guarded: guarded, Callers: []uint32{0, owner}}.Raise()
	must(t, err)
	defer wall.Close()
	for _, user := range []int{0, owner} {
		must(t, unix.Setfsuid(user))
		wantReach(t, true, "127.0.0.1", "::1", "10.0.0.1", "fd00::2")
	}
	must(t, unix.Setfsuid(neighbour))
	wantReach(t, false, "127.0.0.1", "127.0.0.9", "::1", "10.0.0.1", "fd00::2")
	wantReach(t, true, "10.0.0.2")
	_, err = net.DialTimeout("tcp", "127.0.0.1:8080", 20*time.Second)
	if !errors.Is(err, unix.ECONNREFUSED) {
		t.Errorf("a neighbour gets %v", err)
	}
}

func sockets(udp bool, addresses ...string) (all []Socket) {
	for _, text := range addresses {
		all = append(all, Socket{netip.MustParseAddrPort(text), udp})
	}
	return all
}

func TestFurtherPortsAreClosedUntilTheyAreNamed(t *testing.T) {
	asMachine, asStranger := twoNetworks(t)
	listenAs(t, owner)
	for _, c := range []struct {
		wall    PortWall
		reached bool
	}{
		{PortWall{Owner: owner, Open: []PortRange{{25, 25}}}, false},
		{PortWall{Owner: owner, Open: []PortRange{{8000, 8100}}}, true},
		{PortWall{Owner: neighbour}, true},
		{PortWall{Closed: sockets(false, "[::]:8080")}, false},
		{PortWall{Closed: sockets(false, "[::ffff:10.0.0.1]:8080", "[fd00::1]:8080")}, false},
		{PortWall{Closed: sockets(false, "10.0.0.9:8080", "[fd00::9]:8080")}, true},
		{PortWall{Translated: sockets(false, "0.0.0.0:8080")}, false},
		{PortWall{Translated: sockets(false, "10.0.0.1:8080", "[fd00::1]:8080")}, false},
		{PortWall{Translated: sockets(false, "0.0.0.0:25", "10.0.0.9:8080")}, true},
		{PortWall{Translated: sockets(true, "0.0.0.0:8080")}, true},
	} {
		asMachine()
		wall, err := c.wall.Raise()
		must(t, err)
		wantReach(t, true, "127.0.0.1", "10.0.0.2")
		asStranger()
		wantReach(t, c.reached, "10.0.0.1", "fd00::1")
		must(t, wall.Close())
	}
}

func TestAClosedPortOfUDPStillGetsItsAnswers(t *testing.T) {
	_, asStranger := twoNetworks(t)
	near, err := net.ListenPacket("udp4", "10.0.0.1:8080")
	must(t, err)
	defer near.Close()
	wall, err := PortWall{Closed: sockets(true, "0.0.0.0:8080")}.Raise()
	must(t, err)
	defer wall.Close()
	asStranger()
	far, err := net.ListenPacket("udp4", "10.0.0.2:8080")
	must(t, err)
	defer far.Close()
	arrives := func(from, to net.PacketConn, patience time.Duration) bool {
		_, err := from.WriteTo([]byte("x"), to.LocalAddr())
		must(t, errors.Join(err, to.SetReadDeadline(time.Now().Add(patience))))
		_, _, err = to.ReadFrom(make([]byte, 1))
		return err == nil
	}
	if arrives(far, near, 200*time.Millisecond) {
		t.Error("a stranger reaches the port")
	}
	if !arrives(near, far, 20*time.Second) || !arrives(far, near, 20*time.Second) {
		t.Error("the server gets no answer to its own question")
	}
}

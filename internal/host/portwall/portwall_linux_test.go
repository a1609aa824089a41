package portwall

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const port, owner, neighbour = 8080, 70001, 70002

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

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

func TestOnlyThisMachineReachesTheRightfulServer(t *testing.T) {
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs iproute2")
	}
	runtime.LockOSThread() // for good, so the thread ends with the test
	outside, asStranger := newNetwork(t)
	_, asMachine := newNetwork(t)
	ip(t, "link set lo up", "link add name in0 type veth peer name out0 netns "+outside,
		"address add 10.0.0.1/24 dev in0", "address add fd00::1/64 dev in0 nodad", "link set in0 up")
	server := listenAs(t, owner)
	asStranger()
	ip(t, "link set lo up", "address add 10.0.0.2/24 dev out0", "address add fd00::2/64 dev out0 nodad", "link set out0 up")
	listenAs(t, 0)
	wantReach(t, true, "10.0.0.1", "fd00::1")

	asMachine()
	wall, err := Raise(port, Users{5, 6}, Users{owner, owner})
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

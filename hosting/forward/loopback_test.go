package forward

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ownNetwork gives the test's thread a network namespace, and a server in it. The thread ends with
// the test.
func ownNetwork(t *testing.T) Listener {
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skip("needs root: ", err)
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	must(t, err)
	defer unix.Close(fd)
	lo, err := unix.NewIfreq("lo")
	must(t, err)
	lo.SetUint16(unix.IFF_UP)
	must(t, unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo))
	l, err := TCP{}.Listen("127.0.0.1:3306")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func connected(t *testing.T, l Listener) (client, server Conn) {
	client, err := TCP{}.Dial(t.Context(), 3306)
	must(t, err)
	server, err = l.Accept()
	must(t, err)
	t.Cleanup(func() { client.Close(); server.Close() })
	return client, server
}

func TestAServerSeesNoLocalAddress(t *testing.T) {
	for _, nonlocal := range []string{"0", "1"} {
		t.Run("ip_nonlocal_bind="+nonlocal, func(t *testing.T) {
			l := ownNetwork(t)
			must(t, os.WriteFile("/proc/sys/net/ipv4/ip_nonlocal_bind", []byte(nonlocal), 0))
			_, server := connected(t, l)
			from := server.RemoteAddr().(*net.TCPAddr).IP
			own, err := net.InterfaceAddrs()
			must(t, err)
			for _, a := range own {
				if a.(*net.IPNet).Contains(from) {
					t.Errorf("%s is in the machine's network %s", from, a)
				}
			}
			if from.String() != Source || from.IsLoopback() || from.IsPrivate() {
				t.Errorf("it comes from %s", from)
			}
		})
	}
}

func TestWithoutItsSourceADaemonDoesNotConnect(t *testing.T) {
	ownNetwork(t)
	dropRights(t)
	if _, err := (TCP{}).Dial(t.Context(), 3306); !errors.Is(err, errNoSource) || !errors.Is(err, syscall.EPERM) {
		t.Error(err)
	}
	if err := CheckSource(t.Context()); !errors.Is(err, errNoSource) {
		t.Error(err)
	}
}

func TestARouteThatIsThereNeedsNoRight(t *testing.T) {
	l := ownNetwork(t)
	must(t, CheckSource(t.Context()))
	dropRights(t)
	must(t, CheckSource(t.Context()))
	connected(t, l)
}

func dropRights(t *testing.T) {
	var none [2]unix.CapUserData
	must(t, unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]))
}

func TestTCPTellsAnEndFromAReset(t *testing.T) {
	l := ownNetwork(t)
	client, server := connected(t, l)
	var sent int
	for n := 1; n > 0; sent += n { // it never waits
		n = client.TryWrite(make([]byte, 64<<10))
	}
	must(t, client.CloseWrite())
	if got, err := io.ReadAll(server); len(got) != sent || sent == 0 || err != nil || !server.HungUp() || client.HungUp() {
		t.Errorf("%d of %d bytes, %v; hung up: %t and %t", len(got), sent, err, server.HungUp(), client.HungUp())
	}

	client, server = connected(t, l)
	server.TryWrite([]byte("half"))
	server.Abort()
	if got, err := io.ReadAll(client); string(got) != "half" || !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("%q, %v", got, err)
	}
}

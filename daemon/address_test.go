package daemon

import (
	"net"
	"net/netip"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/host/socket"
)

// freePort is host with a port that nobody listens on. It skips the test if the machine lacks host.
func freePort(t *testing.T, host string) string {
	t.Helper()
	ln, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Skip(err)
	}
	ln.Close()
	return socket.FreeAddressFor(t, host)
}

// The line that init prints names an address that can be joined, also before the first map is
// there.
func TestInitNamesItsAddress(t *testing.T) {
	for range 3 {
		join, err := Init(t.Context(), NodeOptions{Dir: t.TempDir(), Listen: freePort(t, "0.0.0.0"), Capacity: 64 << 20})
		if err != nil {
			t.Fatal(err)
		}
		at, err := netip.ParseAddrPort(join.Address)
		if err != nil || at.Addr().IsUnspecified() {
			t.Errorf("others are to join at %q, %v", join.Address, err)
		}
	}
}

// A colony over IPv6, joined at what people type.
func TestJoinOverIPv6(t *testing.T) {
	first := freePort(t, "::1")
	dir := t.TempDir()
	join, err := Init(t.Context(), NodeOptions{Dir: dir, Listen: first, Capacity: 64 << 20})
	if err != nil || join.Address != first {
		t.Fatalf("%+v, %v", join, err)
	}
	n, err := Open(t.Context(), dir, Options{Quiet: true})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if err := n.waitLeading(t.Context()); err != nil {
		t.Fatal(err)
	}
	other := freePort(t, "::1")
	if _, err := Join(t.Context(), NodeOptions{Dir: t.TempDir(), Name: "six", Listen: other, Capacity: 64 << 20}, api.Join{Address: "http://" + first + "/", Token: join.Token}); err != nil {
		t.Fatal(err)
	}
	if one, _, err := n.commands.Find("six"); err != nil || one.Address != other {
		t.Errorf("the colony knows %+v, %v", one, err)
	}
	again, err := Join(t.Context(), NodeOptions{Dir: t.TempDir(), Name: "six", Listen: other, Capacity: 64 << 20}, join)
	if err != nil || again.Earlier != "n2" {
		t.Errorf("joining again without its directory: %+v, %v; want n2 to be named", again, err)
	}
}

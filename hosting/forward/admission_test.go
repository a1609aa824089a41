package forward_test

import (
	"io"
	"net/netip"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/forward"
)

func container(address string) forward.Caller {
	return forward.Caller{Container: netip.MustParseAddr(address)}
}

// containers are those of each machine.
var containers = []compose.Endpoint{
	{Name: "shop-web-1", Dir: "/mnt/apps/shop", Addresses: []netip.Addr{container("172.18.0.2").Container}},
	{Name: "shop2-web-1", Dir: "/mnt/apps/shop2", Addresses: []netip.Addr{container("172.19.0.2").Container}},
	{Name: "alone", Addresses: []netip.Addr{container("172.17.0.2").Container}},
}

func TestAServiceAddressAdmitsOnlyItsCallers(t *testing.T) {
	withColony(t, func(c *colony) {
		c.list(forward.Listing{Route: route, Callers: &spec.Callers{Users: []uint32{70001}, Dirs: []string{"/apps/shop"}}})
		arrived := c.run(1, echo)
		connect := func(machine int, who forward.Caller) forward.Conn {
			conn, err := c.machines[machine].ConnectAs(c.Context(), who, address)
			c.must(err)
			return conn
		}
		for _, machine := range []int{1, 2} {
			for name, who := range map[string]forward.Caller{
				"refused the application blog,": {User: 70003},
				"the user 70002":                {User: 70002}, "the container shop2-web-1": container("172.19.0.2"),
				"the container alone": container("172.17.0.2"), "an unknown container": container("172.18.0.9"),
			} {
				conn := connect(machine, who)
				_, err := io.WriteString(conn, "GET / HTTP/1.1\r\n\r\n")
				c.must(err)
				got, _ := io.ReadAll(conn)
				if text := string(got); !strings.HasPrefix(text, "HTTP/1.1 403") || !strings.Contains(text, name) || !strings.Contains(text, "--allow-from") {
					t.Errorf("%s gets %q", name, got)
				}
			}
		}
		if got, err := io.ReadAll(connect(2, forward.Caller{User: 70002})); err == nil || len(got) > 0 {
			t.Errorf("a caller that speaks no HTTP gets %q, %v", got, err)
		}
		if n := arrived.Load(); n > 0 {
			t.Errorf("%d refused connections have reached the server", n)
		}
		for _, who := range []forward.Caller{{}, {User: 70001}, container("172.18.0.2")} {
			c.echoes(connect(2, who))
		}
		c.define(route)
		c.echoes(connect(2, forward.Caller{User: 70002}))
	})
}

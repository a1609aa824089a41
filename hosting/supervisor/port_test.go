package supervisor

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
)

func TestNoWallRisesBeforeAnotherProgramsAddress(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.2:0")
	check(t, err)
	defer other.Close()
	var h Host
	s := &spec.Service{Port: other.Addr().(*net.TCPAddr).Port, PortAccess: spec.PortOpened}
	if lack := h.checkPort(t.Context(), s); lack != nil {
		t.Errorf("without a wall both can listen: %v", lack)
	}
	s.PortAccess = ""
	if h.checkPort(t.Context(), s) == nil {
		t.Error("the wall would cut the other program off")
	}
	conn, err := net.Dial("tcp", other.Addr().String())
	check(t, err)
	defer conn.Close()
	s.Port = conn.LocalAddr().(*net.TCPAddr).Port
	if wallWouldCutOff(s) {
		t.Error("an outgoing connection passes the wall")
	}
}

func TestAWallLeavesOnlyWhatIsNamed(t *testing.T) {
	at := netip.MustParseAddrPort
	seen := containerPorts{addresses: []netip.AddrPort{at("172.18.0.2:0")},
		published: []compose.Published{{At: at("127.0.0.1:6379"), TCP: true}, {At: at("0.0.0.0:25"), TCP: true}, {At: at("[::]:69")}, {At: at("0.0.0.0:40000"), Target: 25}},
		tcp:       []netip.AddrPort{at("[::]:465"), at("0.0.0.0:9000"), at("127.0.0.1:9001")}, udp: []netip.AddrPort{at("0.0.0.0:53")}, users: []uint32{33, 70009}}
	s := &spec.Service{Port: 8080, OpenPorts: spec.PortList{"25", "465"}}
	plan := planWall(s, &spec.Callers{Users: []uint32{70002}}, seen, 999)
	const want = "8080 [{[::]:69 true}] [{0.0.0.0:9000 false} {0.0.0.0:53 true}] [0.0.0.0:8080 0.0.0.0:9000 127.0.0.1:6379 127.0.0.1:9001 172.18.0.2:0] [0 33 999 70002]"
	if got := fmt.Sprint(plan.Port, plan.Translated, plan.Closed, plan.Guarded, plan.Callers); got != want {
		t.Errorf("the wall is %s", got)
	}
	s.SetOwnUser(70001)
	s.Port = 25
	plan = planWall(s, nil, containerPorts{}, 0)
	if got := fmt.Sprint(plan.Port, plan.Owner, plan.Open, plan.Guarded); got != "0 70001 [{25 25} {465 465}] []" {
		t.Errorf("the wall of an open port is %s", got)
	}
}

func TestATakenPortNamesItsProject(t *testing.T) {
	containers := []compose.Endpoint{{Dir: "/srv/colony/apps/shop", Published: []compose.Published{{At: netip.MustParseAddrPort("127.0.0.1:5432"), TCP: true}}}}
	if lack := publisherOf(5432, containers); lack == nil || !strings.Contains(lack.Text, "apps/shop") {
		t.Errorf("the lack is %v", lack)
	}
	if lack := publisherOf(3306, containers); lack != nil {
		t.Errorf("another port has the lack %v", lack)
	}
}

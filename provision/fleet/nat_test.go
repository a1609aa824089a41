package fleet

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/host/socket"
)

// routerFile puts a fake machine behind NAT, together with closed.
const routerFile = "router"

// probe is `honeyant probe` on a fake machine.
func (m fakeMachine) probe(args []string) int {
	if len(args) > 0 {
		fmt.Println(listening)
		_, err := io.Copy(io.Discard, os.Stdin)
		return fail(err)
	}
	var targets []Target
	if err := json.NewDecoder(os.Stdin).Decode(&targets); err != nil {
		return fail(err)
	}
	found := make([]Reach, len(targets))
	for i, t := range targets {
		found[i] = Reach{Translated: m.has(routerFile), Reached: slices.ContainsFunc(t.Addresses, func(address string) bool {
			other := m.other(strings.TrimSuffix(address, ":7268"))
			return other.has("") && !other.has(closed)
		})}
	}
	return fail(json.NewEncoder(os.Stdout).Encode(found))
}

func TestUpFindsMachinesBehindNAT(t *testing.T) {
	_, machines := newMachines(t, "home", "vps", "office", "walled")
	for _, i := range []int{0, 2} {
		machines[i].write(routerFile, "")
		machines[i].write(closed, "")
	}
	machines[3].write(closed, "")
	o := options(t, machines[:2])
	said := record(&o)
	if _, err := Up(t.Context(), o, Plan{}); err != nil || machines[0].read(member) != "vps" || !strings.Contains(said.String(), "is behind NAT: vps does not reach it") {
		t.Fatalf("%v; it said:\n%s", err, said)
	}
	o.Hosts = options(t, machines).Hosts
	_, err := Up(t.Context(), o, Plan{})
	if err == nil || announced(machines) != "nat vps nat walled" || !strings.Contains(said.String(), "--advertise walled=nat") {
		t.Fatalf("a closed port: %v; they announce %s, and it said:\n%s", err, announced(machines), said)
	}
	o.Advertise = map[string]string{"walled": "NAT"}
	if _, err := Up(t.Context(), o, Plan{}); err != nil || announced(machines) != "nat vps nat nat" {
		t.Errorf("%v; they announce %s", err, announced(machines))
	}
}

func TestUpNeedsOneReachableMachine(t *testing.T) {
	_, machines := newMachines(t, "one", "two")
	o := options(t, machines)
	o.Advertise = map[string]string{"one": "nat", "two": "nat"}
	if _, err := Up(t.Context(), o, Plan{}); !errors.Is(err, errAllHidden) || machines[0].has("usr/local/bin/honeyant") {
		t.Error(err)
	}
}

func TestKnockChecksWhoAnswers(t *testing.T) {
	address, err := socket.FreeAddress("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	input, held := io.Pipe()
	said, output := io.Pipe()
	ended := make(chan error)
	go func() {
		err := Answer(t.Context(), address, "honey", input, output)
		output.Close()
		ended <- err
	}()
	bufio.NewScanner(said).Scan()
	at := []string{address}
	got := Knock(t.Context(), []Target{{Word: "honey", Addresses: at}, {Word: "wax", Addresses: at}, {Word: "honey", Member: true, Addresses: at}, {}})
	held.Close()
	if err := <-ended; err != nil || !slices.Equal(got, []Reach{{Reached: true}, {}, {}, {}}) {
		t.Errorf("%v, %v", got, err)
	}
}

func TestTranslated(t *testing.T) {
	for _, c := range []struct {
		own, to string
		want    bool
	}{
		{"192.168.1.2/24", "203.0.113.5", true},
		{"100.70.1.2/24", "203.0.113.5", true},
		{"192.168.1.2/24", "192.168.1.3", false},
		{"198.51.100.7/24", "203.0.113.5", false},
		{"100.101.1.2/32", "100.101.1.3", false},
	} {
		own := netip.MustParsePrefix(c.own)
		if got := translated(own.Addr(), netip.MustParseAddr(c.to), []netip.Prefix{own}); got != c.want {
			t.Errorf("from %s to %s: %v", c.own, c.to, got)
		}
	}
}

// An only relay can never be spared, so an upgrade must not wait for that. It waits for all else.
func TestUpgradeWithOneRelay(t *testing.T) {
	up := api.NodeStatus{State: "up", LastHeartbeatOK: true, Address: honeyant.NAT}
	s := api.Status{Leader: "n1", Health: "ok", Nodes: []api.NodeStatus{up, up, up}, Paths: []api.PathStatus{{Kind: "relay", Via: []string{"n1"}}}}
	if lacks(&s) == nil {
		t.Error("no machine can be spared, whatever the relay does")
	}
	if s.BesidesRelays, s.Self = 1, "n1"; lacks(&s) != nil || !onlyRelay(&s) {
		t.Errorf("on the relay: %v", lacks(&s))
	}
	if s.Health, s.Self = "degraded", "n2"; lacks(&s) == nil || onlyRelay(&s) {
		t.Error("a path may be broken")
	}
}

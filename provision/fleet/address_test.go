package fleet

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestInterfaceAddresses(t *testing.T) {
	const text = `2: eth0    inet 172.26.1.5/20 metric 100 brd 172.26.15.255 scope global dynamic eth0\       valid_lft 3000sec
2: eth0    inet6 2001:db8::5/64 scope global \       valid_lft forever
2: eth0    inet6 2001:db8::77/64 scope global temporary dynamic \       valid_lft 600sec
3: docker0    inet 172.17.0.1/16 brd 172.17.255.255 scope global docker0\       valid_lft forever
4: tun0    inet 10.8.0.6 peer 10.8.0.5/32 scope global tun0\       valid_lft forever
5: tailscale0    inet 100.101.1.2/32 scope global tailscale0\       valid_lft forever
ip: not found`
	if got, want := interfaceAddresses(text), []string{"172.26.1.5", "2001:db8::5", "10.8.0.6", "100.101.1.2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func announced(machines []fakeMachine) string {
	var all []string
	for _, m := range machines {
		all = append(all, strings.TrimSuffix(m.address(), ":7268"))
	}
	return strings.Join(all, " ")
}

func TestUpFindsAddressesThatWork(t *testing.T) {
	_, machines := newMachines(t, "one", "two", "three")
	machines[0].write(routeFile, "172.26.1.5") // behind its provider's NAT
	machines[1].write(routeFile, "172.26.1.6")
	machines[1].write(vpnFile, "100.101.1.2")
	machines[2].write(vpnFile, "100.101.1.3")
	machines[0].write(closed, "")
	o := options(t, machines)
	said := record(&o)
	_, err := Up(t.Context(), o, Plan{})
	if text := said.String(); err == nil || !strings.Contains(text, "Tried 172.26.1.5:7268, one:7268. Open port 7268/tcp on one") || strings.Contains(text, "{") {
		t.Errorf("with a closed port: %v; it said:\n%s", err, text)
	}
	if err := os.Remove(machines[0].at(closed)); err != nil {
		t.Fatal(err)
	}
	if _, err := Up(t.Context(), o, Plan{}); err != nil || announced(machines) != "one 100.101.1.2 three" {
		t.Errorf("%v; they announce %s", err, announced(machines))
	}
	if !strings.Contains(machines[0].read(settings), "name = ") {
		t.Errorf("the other settings are gone: %s", machines[0].read(settings))
	}
}

func TestUpKeepsChosenAddresses(t *testing.T) {
	_, machines := newMachines(t, "one", "two")
	machines[0].write(vpnFile, "10.8.0.1")
	o := options(t, machines)
	said := record(&o)
	for _, o.Advertise = range []map[string]string{{"three": "10.8.0.3"}, {"one": "a b"}} {
		if _, err := Up(t.Context(), o, Plan{}); !errors.Is(err, honeyant.Invalid) || machines[0].has(member) {
			t.Errorf("%v: %v", o.Advertise, err)
		}
	}
	for _, o.Advertise = range []map[string]string{{"one": "10.8.0.99"}, nil} {
		said.Reset()
		_, err := Up(t.Context(), o, Plan{})
		if err == nil || announced(machines) != "10.8.0.99 two" || !strings.Contains(said.String(), "--advertise one=10.8.0.1:7268") {
			t.Errorf("%v; they announce %s, and it said:\n%s", err, announced(machines), said)
		}
	}
	o.Advertise = map[string]string{"one": "10.8.0.1"}
	if _, err := Up(t.Context(), o, Plan{}); err != nil || announced(machines) != "10.8.0.1 two" {
		t.Errorf("%v; they announce %s", err, announced(machines))
	}
}

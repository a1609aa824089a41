package fleet

import (
	"strings"
	"testing"
)

// The machines are directories with these names, so nothing connects to the addresses.
func TestUpNotesAPublicAddressThatIsOnNoInterface(t *testing.T) {
	_, machines := newMachines(t, "203.0.113.1", "203.0.113.2", "three")
	machines[1].write(vpnFile, "203.0.113.2")
	var said strings.Builder
	o := withGateway(t, options(t, machines), &said)
	for _, want := range []string{"203.0.113.1", "203.0.113.9"} {
		_, err := Up(t.Context(), o, Plan{AllowSites: true})
		if got := machines[0].read(publicAddressFile); err != nil || got != want || machines[1].has(publicAddressFile) || machines[2].has(publicAddressFile) {
			t.Errorf("it has %q, want %s: %v", got, want, err)
		}
		machines[0].write(publicAddressFile, "203.0.113.9")
	}
	for _, want := range []string{"three knows no public IPv4 address", "but visitors are sent to 203.0.113.9"} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("it has not said %q:\n%s", want, &said)
		}
	}
}

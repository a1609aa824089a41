package fleet

import (
	"strings"
	"testing"
)

func TestUpNamesAGatewayThatLacksTheOthersAuthority(t *testing.T) {
	_, machines := newMachines(t, "one", "two")
	machines[0].write("etc/honeyant/Caddyfile", "{\n\tacme_ca https://ca.test/dir\n}\n")
	var said strings.Builder
	_, err := Up(t.Context(), withGateway(t, options(t, machines), &said), Plan{AllowSites: true})
	if text := said.String(); err != nil || !strings.Contains(text, "two WARNING: one has acme_ca") || strings.Count(text, "has acme_ca") != 1 {
		t.Errorf("%v; it said:\n%s", err, text)
	}
}

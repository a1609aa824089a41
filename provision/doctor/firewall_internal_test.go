package doctor

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/host/firewall"
)

func TestAFirewallInTheWayIsNamed(t *testing.T) {
	open := firewall.Verdict{Firewall: "ufw", Need: firewall.Need{Port: 80}, State: firewall.Open}
	closed := firewall.Verdict{Firewall: "ufw", Need: firewall.Need{Port: 443}}
	got := firewallFindings([]firewall.Verdict{open, closed})
	if len(got) != 1 || !strings.HasPrefix(got[0].Text, "ufw does not let 443/tcp in") || got[0].Mend != "honeyant node allow sites" {
		t.Errorf("a closed port: %+v", got)
	}
	if got := firewallFindings([]firewall.Verdict{open}); len(got) != 1 || got[0].Level != Good {
		t.Errorf("an open port: %+v", got)
	}
	if got := firewallFindings(nil); len(got) != 0 {
		t.Errorf("no firewall: %+v", got)
	}
}

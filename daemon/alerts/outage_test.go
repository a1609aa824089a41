package alerts

import (
	"strings"
	"testing"
)

func TestTheAdviceForAnOutageFitsTheInstallation(t *testing.T) {
	t.Setenv("HONEYANT_IMAGE", "yes")
	for server, want := range map[string]string{"": "docker compose exec honeyant honeyant daemon stop", "10.96.0.1": "kubectl exec"} {
		t.Setenv("KUBERNETES_SERVICE_HOST", server)
		for _, o := range []Outage{
			{Missed: 1, Keepers: []string{"n1"}, Heirs: []string{"n2 (web)"}}, {Missed: 1, Keepers: []string{"n1"}},
			{Blocked: true, Heirs: []string{"n2 (web)"}}, {Blocked: true},
		} {
			found := Judge(&Snapshot{Outage: &o}, &Settings{}, nil)
			if do := found[0].Do; !strings.Contains(do, want) || strings.Contains(do, "systemctl") {
				t.Errorf("%+v: %s", o, do)
			}
		}
	}
}

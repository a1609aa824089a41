package fleet

import (
	"strings"
	"testing"
)

func TestUpgradeRefusesAMountOverIOURing(t *testing.T) {
	_, machines := newMachines(t, "one")
	o := options(t, machines)
	if _, err := Up(t.Context(), o, Plan{Mount: "/srv/colony"}); err != nil {
		t.Fatal(err)
	}
	machines[0].write("transport", "uring-direct")
	o.Program = newerProgram(t, o)
	var said strings.Builder
	o.Say = func(_, text string) { said.WriteString(text) }
	if _, err := Upgrade(t.Context(), o, Change{}); err == nil || !strings.Contains(said.String(), "mount --fuse-transport dev /srv/colony") {
		t.Errorf("the upgrade returns %v, and says %q", err, &said)
	}
	if got := versions(t, machines); got != "old " {
		t.Errorf("the machine runs the %sversion", got)
	}
}

package doctor

import (
	"cmp"
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestEachMissingPrivilegeIsNamed(t *testing.T) {
	all := rights{volume: true, device: true, capabilities: ^uint32(0), shared: true, processes: true, sys: true}
	if got := all.check("/state", "/srv/colony", true); got != nil {
		t.Errorf("with all: %v", got)
	}
	if got := (rights{volume: true}).check("/state", "", false); got != nil {
		t.Errorf("without a mount: %v", got)
	}
	page, err := os.ReadFile("../../doc/guides/containers.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "## Privileges")
	drop := func(capability int) func(*rights) { return func(r *rights) { r.capabilities &^= 1 << capability } }
	for _, c := range []struct {
		take  func(*rights)
		level Level
		want  string
		row   string // of the manual's table, if it has other words
	}{
		{func(r *rights) { r.volume = false }, Bad, "honeyant:/state", "a volume at"},
		{func(r *rights) { r.hidden = true }, Note, "HONEYANT_ADVERTISE", "network_mode: host"},
		{func(r *rights) { r.device = false }, Bad, "/dev/fuse", ""},
		{func(r *rights) { r.apparmor = true }, Bad, "apparmor=unconfined", ""},
		{func(r *rights) { r.shared = false }, Note, "/srv:/srv:rshared", ""},
		{func(r *rights) { r.processes = false }, Note, "PID namespace", "pid: host"},
		{func(r *rights) { r.sys = false }, Note, "/sys", "privileged: true"},
		{drop(unix.CAP_SYS_ADMIN), Bad, "SYS_ADMIN", ""},
		{drop(unix.CAP_DAC_READ_SEARCH), Bad, "DAC_READ_SEARCH", ""},
		{drop(unix.CAP_SYS_PTRACE), Note, "SYS_PTRACE", ""},
		{drop(unix.CAP_LINUX_IMMUTABLE), Note, "LINUX_IMMUTABLE", ""},
	} {
		if row := cmp.Or(c.row, c.want); !regexp.MustCompile(`(?m)^\|[^|\n]*` + row).MatchString(table) {
			t.Errorf("the manual's table has no row for %s", row)
		}
		r := all
		c.take(&r)
		if got := r.check("/state", "/srv/colony", false); len(got) != 1 || got[0].Level != c.level || !strings.Contains(got[0].Text+got[0].Mend, c.want) {
			t.Errorf("%+v: %v; want %s with %q", r, got, c.level, c.want)
		}
	}
	all.alone = true
	if got := all.check("/state", "/srv/colony", true); len(got) != 1 || got[0].Level != Bad {
		t.Errorf("a holder in another PID namespace: %v", got)
	}
}

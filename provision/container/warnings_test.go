package container

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/socket"
)

func TestAMemberWarnsOfWrongSettingsAndGoesOn(t *testing.T) {
	const good = "SITE=:8080;MOUNT=/srv/colony;USER=admin;PASSWORD=first-password;"
	dir := t.TempDir()
	s, err := Read(dir, environ(good+"ZONE=home;LISTEN="+socket.FreeAddressFor(t, "127.0.0.1")))
	must(t, err)
	must(t, Enter(t.Context(), s, quiet))
	must(t, s.Apply())
	id, err := identity(dir, "")
	must(t, err)
	own, foreign := cluster.NewToken(id.Pin()).String(), cluster.NewToken([32]byte{}).String()

	for _, c := range []struct{ settings, warning, zone string }{
		{"ZONE=attic;PASSWORD=secret", "earlier settings, because the container's are wrong. HONEYANT_PASSWORD: ", "home"},
		{"ZONE=attic;MOUNT=colony", "HONEYANT_MOUNT: ", "home"},
		{"ZONE=attic;KEY_FILE=/nowhere", "HONEYANT_KEY_FILE: ", "home"},
		{"ZONE=attic;COPIES=3", "HONEYANT_COPIES: there is no such setting", "attic"},
		{"MEMROY=1GiB", "did you mean HONEYANT_MEMORY?", "attic"},
		{"JOIN=10.0.0.1;TOKEN=" + foreign, "another colony", "attic"},
		{"JOIN=10.0.0.1;TOKEN=" + foreign[:60], "HONEYANT_TOKEN: the join token is not whole", "attic"},
		{"JOIN=10.0.0.1;TOKEN=" + own, "", "attic"},
	} {
		s, err := Read(dir, environ(good+c.settings))
		must(t, err)
		must(t, s.Apply())
		var said string
		for _, f := range s.Findings() {
			said += f.Text()
		}
		if !strings.Contains(said, c.warning) || c.warning == "" && said != "" || strings.Contains(said, "secret") || strings.Contains(said, "hat1-") {
			t.Errorf("%s: %q; want %q", c.settings, said, c.warning)
		}
		stored, err := config.Load(dir)
		must(t, err)
		if stored.Zone != c.zone || s.mount != "/srv/colony" || len(s.gateway.sites) == 0 {
			t.Errorf("%s: zone %s, mount %s, sites %v", c.settings, stored.Zone, s.mount, s.gateway.sites)
		}
	}
}

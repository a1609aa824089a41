package deploy

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

func defined(key string, definition any) func(*migrator) {
	return func(m *migrator) {
		text, _ := json.Marshal(definition)
		m.ok(m.store.Put(m.Context(), key, text))
	}
}

func TestDataStayIfANeighbourHasAWayToThem(t *testing.T) {
	site := func(s spec.Site) func(*migrator) {
		s.Name = "other.test"
		return defined(s.Key(), s)
	}
	service := func(command ...string) func(*migrator) {
		return defined(spec.ServiceKey("/sync"), spec.Service{Path: "/sync", Command: command})
	}
	export := func(e api.Export) func(*migrator) {
		return func(m *migrator) {
			e.Path = strings.Replace(e.Path, "MOUNT", m.Mount, 1)
			m.exports = []api.Export{e}
		}
	}
	machine := func(up bool, allowed spec.AllowedRoles) func(*migrator) {
		return func(m *migrator) {
			m.absent = []spec.Machine{{Name: "web2", Up: up, Report: spec.Report{Allowed: allowed}}}
		}
	}
	job := spec.Job{JobID: spec.JobID{App: "report", Name: "sum"}, Command: []string{"psql", "db://a:secret@b"}}
	for i, c := range []struct {
		arrange func(*migrator)
		doubt   string
	}{
		{site(spec.Site{Dav: "/"}), "the site other.test can write"},
		{site(spec.Site{S3: "/apps/shop/uploads"}), "the site other.test can write"},
		{site(spec.Site{PHP: "/apps/shop/admin"}), "the site other.test can write"},
		{site(spec.Site{Follow: "/apps/shop:8080"}), "the site other.test can write"},
		{site(spec.Site{Root: "/apps/shop/uploads"}), ""},
		{site(spec.Site{Dav: "/apps/shop2"}), ""},
		{service("fetch", "/srv/colony/apps/shop/in"), "the service in /sync can write"},
		{service("fetch", "--password=secret"), "the service in /sync uses its database"},
		{service("fetch", "/srv/colony/apps/shop-old"), ""},
		{defined(job.Key(), job), "the job sum of report uses its database"},
		{export(api.Export{Protocol: "nfs", Path: "/m/apps", Name: "/apps"}), "the export /m/apps"},
		{export(api.Export{Protocol: "nfs", Name: "/apps", ReadOnly: true}), ""},
		{export(api.Export{Protocol: "smb", Path: "MOUNT"}), "the export"},
		{export(api.Export{Protocol: "smb", Path: "/elsewhere/photos"}), "the export"},
		{export(api.Export{Protocol: "smb", Path: "MOUNT/photos"}), ""},
		{machine(false, spec.AllowedRoles{Services: true}), "web2 was out of touch"},
		{machine(true, spec.AllowedRoles{Sites: true}), "web2 was out of touch"},
		{machine(false, spec.AllowedRoles{}), ""},
		{defined("jobs/report/damaged", "no job"), "cannot tell who else"},
	} {
		playMigration(t, func(m *migrator) {
			m.failure = "It exited."
			m.send("index.php=3", migrating)
			c.arrange(m)
			events, notes := m.outcome()
			undone := c.doubt == ""
			if notes.Undone != undone || strings.Contains(events, "restore") != undone || !strings.Contains(notes.Doubt, c.doubt) {
				t.Errorf("case %d: %+v after %s", i, notes, events)
			}
		})
	}
}

func TestANeighbourWithTheServiceAddressIsADoubt(t *testing.T) {
	for origin, doubted := range map[string]bool{
		"http://127.0.0.7:18080": true, "http://localhost:8080": true, "http://127.0.0.7:18081": false, "http://example.org:8080": false,
	} {
		colony := registrytest.New()
		m := &migration{}
		m.Application = &Application{Colony: &Colony{Call: colony.Call}}
		m.plan.App, m.plan.Start.Services = "shop", []spec.Service{{Port: 8080}}
		text, _ := json.Marshal(spec.Site{Name: "other.test", To: []string{origin}})
		if err := colony.Put(t.Context(), spec.SiteKey("other.test"), text); err != nil {
			t.Fatal(err)
		}
		if err := m.noteCallers(t.Context()); err != nil || (m.Doubt != "") != doubted {
			t.Errorf("%s: %q, %v", origin, m.Doubt, err)
		}
	}
}

func TestAPortThatAMachineCannotCloseIsADoubt(t *testing.T) {
	for failure, want := range map[string]string{"": "", "no nftables": "web2 cannot close its port 8080"} {
		report := spec.Report{Services: []spec.ServiceReport{{Unwalled: failure}}}
		got := unwalled([]spec.Machine{{Name: "web2", Report: report}}, &spec.AppSpec{Kind: spec.CommandApp, Port: 8080})
		if got != want {
			t.Errorf("%q: %q", failure, got)
		}
	}
}

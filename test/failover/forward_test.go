package failover_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const deadline = 2 * time.Minute

// define stores a service whose timeout outlasts the stalls of a busy host.
func define(c *localcluster.Colony, s spec.Service) {
	m := c.Machines[0]
	s.StopSignal, s.StopTimeout, s.Timeout = "INT", time.Minute, 5*time.Minute
	value, err := json.Marshal(s)
	c.Must(err)
	c.Must(localcluster.Run("mkdir", "-m", "755", m.Mount+s.Path))
	store := registry.Client{Call: api.NewClient(m.Dir).Call}
	c.Must(spec.Conversion{Done: true}.Save(context.Background(), store)) // or the service would count as an older one
	c.Must(store.Put(context.Background(), spec.ServiceKey(s.Path), value))
}

// standBy returns when a machine runs the service, or stands by for it.
func standBy(m *localcluster.Machine, dir string) {
	m.Colony.Must(spec.AllowedRoles{Services: true}.Save(m.Dir))
	m.Spawn(m.Command(context.Background(), m.Program, "--dir", m.Dir, "service", "run", m.Mount+dir), m.Log)
	m.Colony.Until(deadline, "the runner of "+m.Name, func() bool {
		var all []api.ServiceStatus
		_ = api.NewClient(m.Dir).Call(context.Background(), "service.ls", nil, &all) // then there is none
		return len(all) == 1 && all[0].State == "running" && (all[0].Here || len(all[0].Standby) > 0)
	})
}

// The server trusts all local connections, and lets only the user app in from elsewhere.
const hostRules = `host all all 127.0.0.0/8 trust
host all all samehost trust
host all all samenet trust
host all app all trust
`

// Its data lie outside the colony: test/systemd has the recipes.
func TestPostgreSQLTakesNoForwardedConnectionForLocal(t *testing.T) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if testing.Short() || len(found) == 0 {
		t.Skip("run by make suite NAME=mounts, with PostgreSQL")
	}
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, NAT: 1})
	bin, data, open, hidden := found[len(found)-1], c.Dir+"/data", c.Machines[1], c.Machines[2]
	c.Must(localcluster.Run("install", "-d", "-o", "nobody", "-m", "700", data))
	c.Must(localcluster.Run("runuser", "-u", "nobody", "--", bin+"/initdb", "--no-sync", "-U", "postgres", data))
	c.Must(os.WriteFile(data+"/pg_hba.conf", []byte(hostRules), 0o644))
	s := spec.Service{Path: "/db", Port: 5432, User: "65534", UID: 65534, GID: 65534, Command: []string{bin + "/postgres", "-D", data, "-k", data, "-h", "127.0.0.1"}}
	define(c, s)
	standBy(open, s.Path)
	standBy(hidden, s.Path)
	psql := func(m *localcluster.Machine, user, address, query string) string {
		ctx, cancel := context.WithTimeout(t.Context(), deadline)
		defer cancel()
		out, _ := m.Command(ctx, bin+"/psql", "-Atc", query, fmt.Sprintf("postgres://%s@%s/postgres", user, address)).CombinedOutput()
		return strings.TrimSpace(string(out))
	}
	c.Until(deadline, "a local connection", func() bool { return psql(open, "postgres", "127.0.0.1:5432", "create user app") == "CREATE ROLE" })

	for _, next := range []*localcluster.Machine{open, hidden} {
		open.OK("service", "handover", open.Mount+s.Path, "--to", next.Name)
		for _, m := range c.Machines {
			c.Until(deadline, m.Name+" to reach "+next.Name, func() bool {
				return psql(m, "app", s.LocalAddress(), "select inet_client_addr()") == forward.Source
			})
			if out := psql(m, "postgres", s.LocalAddress(), "select 1"); !strings.Contains(out, "no pg_hba.conf entry") {
				t.Errorf("the administrator, from %s to %s: %s", m.Name, next.Name, out)
			}
			if out := psql(m, "app", s.LocalAddress(), "select repeat('0123456789', 500000)"); out != strings.Repeat("0123456789", 500000) {
				t.Errorf("a long answer, from %s to %s: %.200s", m.Name, next.Name, out)
			}
			if got, err := door.ServiceAddress(m.Mount+s.Path, "5432", "")(t.Context()); got != s.LocalAddress() {
				t.Errorf("the gateway of %s is sent to %q, %v", m.Name, got, err)
			}
		}
	}
}

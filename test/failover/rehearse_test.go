package failover_test

import (
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// The command needs a file beside its machine's mount.
func TestARehearsalFindsWhatAStandbyLacks(t *testing.T) {
	if testing.Short() {
		t.Skip("run by make suite NAME=mounts")
	}
	c := localcluster.Start(t, localcluster.Options{})
	a, b := c.Machines[1], c.Machines[2]
	c.Must(os.WriteFile(a.Mount+".module", nil, 0o644))
	define(c, spec.Service{Path: "/app", Command: []string{"sh", "-c", `test -e "${PWD%/app}.module" && exec sleep 600`}})
	standBy(a, "/app")
	standBy(b, "/app")
	says := func(code int, want string, args ...string) {
		t.Helper()
		r, _ := a.Call(3*deadline, args...)
		t.Log(r.Out + r.Errs)
		if r.Code != code || !strings.Contains(strings.Join(strings.Fields(r.Out+r.Errs), " "), want) {
			t.Fatalf("%s exits with %d; want %d and %q", args, r.Code, code, want)
		}
	}
	says(1, "n3 cannot run "+a.Mount+"/app: it exited with code 1", "service", "rehearse", "/app")
	c.Until(deadline, "status to name the step", func() bool {
		r, _ := a.Call(deadline, "status", "--json")
		return strings.Contains(r.Out, "Then try again: honeyant service rehearse /app")
	})
	c.Must(os.WriteFile(b.Mount+".module", nil, 0o644))
	says(0, "Trying", "service", "rehearse")
	var all []api.ServiceStatus
	a.Ask(deadline, &all, "service", "ls")
	if s := all[0]; !s.Here || len(s.Failed)+len(s.Untried) != 0 || s.Memory == 0 {
		t.Errorf("%+v", s)
	}

	store := registry.Client{Call: api.NewClient(a.Dir).Call}
	def, err := store.Get(t.Context(), spec.ServiceKey("/app"))
	c.Must(err)
	c.Must(store.Put(t.Context(), def.Key, def.Value)) // as a restart does; the runners end
	c.Until(deadline, "the end of the runners, with the same owner", func() bool {
		all = nil
		err := store.Call(t.Context(), "service.ls", nil, &all)
		return err == nil && len(all) == 1 && all[0].State != "running" && all[0].Here && len(all[0].Standby) == 0
	})
	standBy(a, "/app")
	standBy(b, "/app")
	a.Ask(deadline, &all, "service", "ls")
	if s := all[0]; len(s.Untried) != 0 {
		t.Errorf("after a restart: %+v", s)
	}
}

//go:build linux && !desk

package remote

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
)

func TestMain(m *testing.M) {
	if err := isolationtest.RunEnvelope(); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

// probe runs a command on a machine that owns all services, and returns how that has run.
func probe(t *testing.T, store registry.Client, target Target, systemd bool) string {
	t.Helper()
	h := Host{Self: 1, Systemd: systemd, Mount: func() string { return isolationtest.Mount },
		Consent: func() (spec.AllowedRoles, <-chan struct{}) { return services, nil }}
	h.Colony.Call = func(ctx context.Context, method string, params, result any) error {
		if method == string(spec.ServiceOwnerMethod) {
			*result.(*honeyant.NodeID) = h.Self
			return nil
		}
		return store.Call(ctx, method, params, result)
	}
	cmd, err := h.Command(t.Context(), Command{Target: target, Args: []string{"sh", "-c", isolationtest.Probe}})
	if err != nil {
		t.Fatal(err)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return isolationtest.Seen(t)
}

func TestACommandInAnApplicationHasItsUserAndItsIsolation(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	flags := isolationtest.FakeSystemd(t)
	for _, kind := range []spec.AppKind{spec.CommandApp, spec.PHPApp, spec.StaticApp} {
		store, _ := isolationtest.Deploy(t, kind)
		for _, systemd := range []bool{false, true} {
			if got := probe(t, store, shop, systemd); got != isolationtest.Isolated {
				t.Errorf("%s, systemd %t: %s", kind, systemd, got)
			}
		}
		if !slices.Contains(flags(), "--property=Slice=colony-70001.slice") {
			t.Errorf("%s: the scope has %q", kind, flags())
		}
	}
}

func TestACommandInAServiceHasItsUser(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	isolationtest.FakeSystemd(t)
	store, _ := isolationtest.Deploy(t, spec.StaticApp)
	text, err := json.Marshal(spec.Service{Path: db.Path, Command: []string{"server"}, User: "1234:5678", UID: 1234, GID: 5678})
	if err := errors.Join(err, store.Put(t.Context(), spec.ServiceKey(db.Path), text), os.Mkdir(isolationtest.Mount+db.Path, 0o755)); err != nil {
		t.Fatal(err)
	}
	for _, systemd := range []bool{false, true} {
		if got := probe(t, store, db, systemd); !strings.HasPrefix(got, "user=1234 groups=5678 score=") {
			t.Errorf("systemd %t: %s", systemd, got)
		}
	}
}

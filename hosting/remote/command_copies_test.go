//go:build linux && !desk

package remote

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
)

func TestACommandBesideCopiesWritesOnlyToTheirData(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	isolationtest.FakeSystemd(t)
	store, named := isolationtest.Deploy(t, spec.CommandApp)
	must := func(all ...error) {
		t.Helper()
		if err := errors.Join(all...); err != nil {
			t.Fatal(err)
		}
	}
	put := func(key string, value any) {
		text, err := json.Marshal(value)
		must(err, store.Put(t.Context(), key, text))
	}
	r := spec.ReleaseRecord{App: shop.App, Number: 2, Files: named.Files, Spec: spec.AppSpec{Copies: 2}, Env: map[string]string{"TOKEN": "next"}}
	named.Copies = 2
	live := spec.Service{Path: spec.AppDir(shop.App), Command: []string{"serve"}, Release: named}
	live.SetOwnUser(isolationtest.User)
	put(spec.ServiceKey(live.Path), live)
	put(spec.ReleaseKey(r.App, r.Number), r)
	_, err := spec.UpdateApp(t.Context(), store, shop.App, func(a *spec.App) { a.Roles.Data = []string{"media"} })
	dir, unpacked := isolationtest.Mount+live.Path, "/mnt/unpacked"
	must(err, os.WriteFile(dir+"/code", []byte("live"), 0o644), os.Mkdir(unpacked, 0o777), os.WriteFile(unpacked+"/code", []byte("next"), 0o644))

	h := Host{Self: 1, Colony: store, Mount: func() string { return isolationtest.Mount },
		Consent: func() (spec.AllowedRoles, <-chan struct{}) { return services, nil },
		Unpack:  func(context.Context, spec.Release, uint32) (string, error) { return unpacked, nil }}
	const line = `echo $(id -u) $(cat code) $TOKEN$HONEYANT_VIEW $(touch stray 2>&1 | grep -o Read-only); printf x >>media/runs`
	for _, h.Systemd = range []bool{false, true} {
		for next, want := range map[int]string{0: "70001 live secret Read-only\n", 2: "70001 next next Read-only\n"} {
			cmd, err := h.Command(t.Context(), Command{Target: Target{App: shop.App, Next: next}, Args: []string{"sh", "-c", line}})
			must(err)
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
				t.Errorf("release %d, systemd %t: %v: %s", next, h.Systemd, err, out)
			}
		}
	}
	if runs, _ := os.ReadFile(dir + "/media/runs"); string(runs) != "xxxx" {
		t.Errorf("the colony has %q of what the commands have written", runs)
	}
}

func TestACommandInAContainerGoesToTheFirstCopyOfTheLiveRelease(t *testing.T) {
	old, live := spec.Release{App: "shop", Number: 1, Copies: 3}, spec.Release{App: "shop", Number: 2, Copies: 3}
	colony := registry.Client{Call: func(_ context.Context, _ string, _, result any) error {
		*result.(*[]api.ServiceStatus) = []api.ServiceStatus{{}, {Copies: &spec.Copies{All: []spec.Copy{
			{Node: "n1", Release: old, State: spec.CopyServing}, {Node: "n1", Release: live, State: spec.CopyStarting},
			{Node: "n3", Release: live, State: spec.CopyReady}, {Node: "n2", Release: live, State: spec.CopyReady},
		}}}}
		return nil
	}}
	if place, err := PlaceOf(t.Context(), colony, &spec.Service{Release: live}); place != 2 || err != nil {
		t.Errorf("it goes to %v: %v", place, err)
	}
}

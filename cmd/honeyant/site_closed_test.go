//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/fsutil/fstest"
)

// colonyWithSecret has the open directory /www, with a private file. survey is how the leader's
// list of walls fails.
// A proposal must find the directory closed. It never gets a good answer, even if it is stored.
func colonyWithSecret(t *testing.T, isRefused bool, survey error) (_ siteClient, dir string) {
	b, store := siteClient{mounts: []string{t.TempDir()}}, registrytest.New()
	dir = b.mount() + "/www"
	if err := errors.Join(os.Mkdir(dir, 0o755), os.Chmod(dir, 0o755), os.WriteFile(dir+"/.env", nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	b.call = func(ctx context.Context, method string, params, result any) error {
		switch method {
		case "walls.list":
			q := params.(controller.WallQuery)
			if survey == nil && (len(q.Services) > 0 || len(q.Sites) > 0 && q.Sites[0].Dav == "/www") {
				*result.(*[]controller.Wall) = []controller.Wall{{Path: "/www", Mode: 0o755}}
			}
			return survey
		case "hosting.machines":
			report := spec.Report{Allowed: spec.AllowedRoles{Sites: true}, Gateway: &spec.GatewayReport{}}
			*result.(*[]spec.Machine) = []spec.Machine{{Name: "a", Up: true, Heard: true, Report: report}}
			return nil
		case "change.propose":
			if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
				t.Errorf("a site is proposed while its directory is open: %v", err)
			}
			if isRefused {
				return honeyant.Invalid
			}
			site := params.(controller.Request).Sites[0]
			text, err := json.Marshal(site)
			return errors.Join(err, store.Put(ctx, site.Key(), text), errors.New("the answer is lost"))
		case "setup.ls", "colony.exports":
			return nil
		case string(api.UpgradeStateMethod):
			return json.Unmarshal([]byte(`{"level":9}`), result)
		}
		return store.Call(ctx, method, params, result)
	}
	return b, dir
}

func TestASiteIsAddedOnlyOnceItsDirectoryIsClosed(t *testing.T) {
	for name, c := range map[string]struct {
		isRefused, isImmutable bool
		survey                 error
	}{
		"it is stored":       {},
		"the leader refuses": {isRefused: true},
		"chmod fails":        {isImmutable: true},
		"the leader is gone": {survey: honeyant.Unavailable},
	} {
		for kind, site := range map[string]spec.Site{"drive": {Name: "a.org", Dav: "/www"}, "static": {Name: "a.org", Root: "/www"}} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				b, dir := colonyWithSecret(t, c.isRefused, c.survey)
				if c.isImmutable {
					fstest.Immutable(t, dir)
				}
				synctest.Test(t, func(t *testing.T) {
					_, failure := b.add(t.Context(), controller.Request{Sites: []spec.Site{site.At(b.mount())}}, ownUserFlags{})
					stored, unlisted := b.list(t.Context())
					info, err := os.Stat(dir)
					if err := errors.Join(unlisted, err); err != nil {
						t.Fatal(err)
					}
					isAdded, want := name == "it is stored", os.FileMode(0o755)
					if isAdded {
						want = 0o700
					}
					if failure == nil || (len(stored) == 1) != isAdded || info.Mode().Perm() != want {
						t.Errorf("%d sites, the mode %v: %v", len(stored), info.Mode(), failure)
					}
				})
			})
		}
	}
}

func TestAServiceIsRefusedIfItsDirectoryCannotClose(t *testing.T) {
	b, dir := colonyWithSecret(t, false, nil)
	a := &serviceAddition{call: b.call}
	a.at.mount, a.at.path = b.mount(), "/www"
	release := fstest.Immutable(t, dir)
	if err := a.closeDirectory(t.Context()); !errors.Is(err, os.ErrPermission) {
		t.Errorf("with an immutable directory: %v", err)
	}
	release()
	failure := a.closeDirectory(t.Context())
	if info, err := os.Stat(dir); err != nil || failure != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("%v: %v, %v", info, failure, err)
	}
}

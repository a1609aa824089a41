package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/fsutil/fstest"
)

func TestASecondPHPApplicationMustNameTheSharedUser(t *testing.T) {
	site := func(name, dir string) []server.Addition { return []server.Addition{{Site: []string{name}, PHP: dir}} }
	for c, refused := range map[[2]string]bool{{"b.test", "/blog"}: true, {"b.test", "/shop"}: false, {"a.test", "/next"}: false, {"b.test", ""}: false} {
		if err := checkAloneInFPM(site("a.test", "/shop"), site(c[0], c[1])); (err != nil) != refused {
			t.Errorf("%s: %v", c, err)
		}
	}
	if err := checkAloneInFPM(site("a.test", ""), site("b.test", "/blog")); err != nil {
		t.Errorf("the first one: %v", err)
	}
	for user, want := range map[string]bool{"www-data": true, "anna": false} {
		flags := sourceFlags{user: []string{user}}
		if named, err := flags.takePHPUser(site("b.test", "/blog")); named != want || (err == nil) != want {
			t.Errorf("--user %s: %t, %v", user, named, err)
		}
	}
}

func TestThePHPSitesOfTheColonyAndItsMachinesCountToo(t *testing.T) {
	store := registrytest.New()
	for _, s := range []spec.Site{{Name: "old.test", PHP: "/old"}, {Name: "own.test", PHP: "/own", UID: spec.FirstOwnUser}, {Name: "www.test", Root: "/www"}} {
		text, _ := json.Marshal(s) // it has only plain fields
		if err := (registry.Client{Call: store.Call}).Put(t.Context(), s.Key(), text); err != nil {
			t.Fatal(err)
		}
	}
	added := []byte(`[{"site": ["far.test"], "php": "/mnt/far"}, {"site": ["disk.test"], "php": "/var/www"}]`)
	setup := map[string]any{"files": map[string][]byte{"Caddyfile.added": added}}
	answers := map[string]any{"status": api.Status{Self: "n1"}, "mounts": api.MountsStatus{Mounted: []string{"/mnt"}},
		"setup.ls": []map[string]any{{"id": "n1"}, {"id": "n2"}}, "setup.names": setup, "setup.get": setup}
	found := inColonysFPM(t.Context(), func(ctx context.Context, method string, params, result any) error {
		if answers[method] == nil {
			return store.Call(ctx, method, params, result)
		}
		text, err := json.Marshal(answers[method])
		return errors.Join(err, json.Unmarshal(text, result))
	})
	if len(found) != 2 || found[0].PHP != "/mnt/far" || found[1].PHP != "/mnt/old" {
		t.Errorf("it finds %+v", found)
	}
}

func TestOnlyTheEmptyDirectoryOfANewDriveIsClosed(t *testing.T) {
	top := t.TempDir()
	drives := func(names ...string) (all []server.Addition) {
		for _, name := range names {
			all = append(all, server.Addition{Dav: top + "/" + name})
		}
		return all
	}
	for _, dir := range []string{"new", "known", "used", "used/anna"} {
		if os.Mkdir(top+"/"+dir, 0o755) != nil || os.Chmod(top+"/"+dir, 0o755) != nil {
			t.Fatal("cannot make", dir)
		}
	}
	closed := spec.Closed{}
	if err := closeNewDirectories(closed, drives("known"), drives("new", "known", "used", "missing")); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]os.FileMode{"new": 0o700, "known": 0o755, "used": 0o755} {
		if info, err := os.Stat(top + "/" + dir); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v; want %o", dir, info, err, want)
		}
	}
	reopenUnused(closed, top+"/Caddyfile")
	if info, err := os.Stat(top + "/new"); err != nil || info.Mode().Perm() != 0o755 {
		t.Errorf("after a refused addition: %v, %v", info, err)
	}
	fstest.Immutable(t, top+"/new")
	if err := closeNewDirectories(closed, nil, drives("new")); !errors.Is(err, os.ErrPermission) {
		t.Errorf("a drive whose directory cannot close: %v", err)
	}
}

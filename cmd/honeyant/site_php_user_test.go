//go:build linux && !desk

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

func TestAPHPSiteKeepsTheUserOfItsDirectory(t *testing.T) {
	stored := []storedSite{
		{Site: spec.Site{Name: "own.test", PHP: "/shop/public", Home: "/shop", UID: 70001}},
		{Site: spec.Site{Name: "chosen.test", PHP: "/chosen", PHPUser: "apache"}},
		{Site: spec.Site{Name: "old.test", PHP: "/old"}},
	}
	for site, want := range map[[2]string]string{
		{"own.test", "/shop/public"}:   "70001 /shop  true",
		{"new.test", "/shop/admin"}:    "70001 /shop  true",
		{"chosen.test", "/shop/admin"}: "70001 /shop  true",
		{"own.test", "/shop2"}:         "0   false",
		{"own.test", ""}:               "0   false",
		{"new.test", "/chosen"}:        "0  apache true",
		{"chosen.test", "/next"}:       "0  apache true",
		{"old.test", "/old"}:           "0   true",
		{"new.test", "/new"}:           "0   false",
	} {
		s, known := withKnownUser(spec.Site{Name: site[0], PHP: site[1]}, stored)
		if got := fmt.Sprintf("%d %s %s %t", s.UID, s.Home, s.PHPUser, known); got != want {
			t.Errorf("%s: %q, want %q", site, got, want)
		}
	}
}

func TestAPHPSiteTakesNoDirectoryFromOthers(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files away")
	}
	mount, _ := filepath.EvalSymlinks(t.TempDir())
	for name, owner := range map[string]int{"www/index.php": 33, "annas/index.php": 1000, "shop/public/index.php": 0} {
		plant(t, mount+"/"+name, owner)
	}
	if err := os.Symlink("public", mount+"/shop/current"); err != nil {
		t.Fatal(err)
	}
	var wall controller.Wall
	var noPools bool
	b := siteClient{mounts: []string{mount}, call: func(_ context.Context, _ string, params, result any) error {
		switch result := result.(type) {
		case *[]spec.Machine:
			*result = []spec.Machine{{Name: "a", Report: spec.Report{Allowed: spec.AllowedRoles{Sites: true}, NoPools: noPools}}}
		case *[]controller.Wall:
			wall.Path = cmp.Or(params.(controller.WallQuery).Sites[0].Home, "/shop")
			*result = []controller.Wall{wall}
		default:
			return json.Unmarshal([]byte(`{"level":9}`), result)
		}
		return nil
	}}
	plan := func(dir string, f ownUserFlags, want string) {
		t.Helper()
		_, _, err := b.planOwnUser(t.Context(), []spec.Site{{Name: "a.test", PHP: dir}}, f)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s with %+v: %v; want %q", dir, f, err, want)
		}
	}
	plan("/www", ownUserFlags{}, "<nil>")
	plan("/", ownUserFlags{}, "the whole colony")
	plan("/annas", ownUserFlags{}, "belongs to the user 1000")
	plan("/annas", ownUserFlags{forced: true}, "<nil>")
	plan("/shop/public", ownUserFlags{}, "--home")
	plan("/shop/current", ownUserFlags{}, "--home")
	plan("/shop/current", ownUserFlags{home: mount + "/shop"}, "<nil>")
	plan("/shop/public", ownUserFlags{wanted: true}, "--home")
	wall.Owner = 33
	plan("/shop/public", ownUserFlags{}, "--home")
	plan("/shop/public", ownUserFlags{wanted: true}, "<nil>")
	for _, wall = range []controller.Wall{
		{Drives: []string{"files.test"}},
		{Services: []controller.WalledService{{Path: "/www"}}},
		{Services: []controller.WalledService{{Path: "/www/api", UID: 70001, Own: true}}},
		{Sites: []spec.Site{{PHP: "/www"}, {PHP: "/www/blog", UID: 70001}}},
	} {
		plan("/www", ownUserFlags{}, "another site or service")
	}
	noPools = true
	plan("/www", ownUserFlags{}, sharedUserFlag)
}

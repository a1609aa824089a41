//go:build linux && !desk

package main

import (
	"fmt"
	"os"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestADirectoryTellsItsApplications(t *testing.T) {
	db := &spec.AppDatabase{Server: "/mariadb"}
	all := []spec.App{{Name: "blog", Database: db}, {Name: "shop", Database: db}, {Name: "shop-2"}}
	for path, want := range map[string]string{
		"/apps":              "{[blog shop shop-2] []}",
		"/apps/shop":         "{[shop] []}",
		"/apps/shop/uploads": "{[] []}",
		"/mariadb":           "{[] [blog shop]}",
		"/mariadb/data":      "{[] [blog shop]}",
		"/mariadb-old":       "{[] []}",
	} {
		if got := fmt.Sprint(appsTouchedBy(all, path)); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
}

func TestTheListNamesTheReleaseThatIsServed(t *testing.T) {
	mount, app := t.TempDir(), spec.App{Name: "blog", Worked: 3}
	for _, dir := range []string{spec.AppDir("blog"), spec.StoreDir("blog")} {
		if err := os.MkdirAll(mount+dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	releases := []spec.ReleaseRecord{{Number: 1, Files: "a"}, {Number: 2, Files: "b"}, {Number: 3, Files: "b"}, {Number: 4, Files: "b"}}
	for installed, want := range map[string]string{"b": "3 running", "": "3 running", "a": "1 files replaced", "expired": "0 files replaced"} {
		if err := os.WriteFile(mount+"/apps/blog/.release", []byte(installed+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		l := listedApp{Kind: spec.PHPApp, Release: 3, State: "running"}
		l.noteReplaced(t.Context(), mount, app, releases)
		if got := fmt.Sprint(l.Release, " ", l.State); got != want {
			t.Errorf("%q: %s, want %s", installed, got, want)
		}
	}
}

//go:build linux && !desk

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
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

func TestARestoreStopsCopiesOnlyForTheDirectoriesThatTheyHaveMounted(t *testing.T) {
	r := newServiceRig(t)
	def, _ := json.Marshal(spec.Service{Path: "/apps/shop", Release: spec.Release{App: "shop", Number: 1, Copies: 2}})
	_, err := spec.UpdateApp(t.Context(), r.colony, "shop", func(a *spec.App) { a.Roles.Data = []string{"public/media"} })
	err = errors.Join(err, r.colony.Put(t.Context(), spec.ServiceKey("/apps/shop"), def))
	for _, top := range []string{r.mount, r.mount + "/.snapshots/monday"} {
		err = errors.Join(err, os.MkdirAll(top+"/apps/shop/public/media/2027", 0o700), os.MkdirAll(top+"/apps/blog", 0o700))
	}
	dir, unknown := newRoot().PersistentFlags().GetString("dir")
	if err := errors.Join(err, unknown); err != nil {
		t.Fatal(err)
	}
	for typed, want := range map[string]bool{
		"/apps@monday": true, "/apps/shop@monday": true, "/apps/shop/public@monday": true, "/apps/shop/public/media@monday": true,
		"/apps/shop/public/media/2027@monday": false, "/apps/blog@monday": false, "/apps/shop@mistyped": false,
	} {
		path, name, _ := strings.Cut(typed, "@")
		inUse := checkUnusedByCopies(t.Context(), api.NewClient(dir).Call, snapshot.Wanted{Path: r.mount + path, Name: name, Replace: true})
		if want != (inUse != nil) {
			t.Errorf("%s: %v", typed, inUse)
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

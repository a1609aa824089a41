package main

import (
	"os"
	"testing"

	"github.com/honeyant/honeyant/gateway/server"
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
	closeNewDirectories(drives("known"), drives("new", "known", "used"))
	for dir, want := range map[string]os.FileMode{"new": 0o700, "known": 0o755, "used": 0o755} {
		if info, err := os.Stat(top + "/" + dir); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v; want %o", dir, info, err, want)
		}
	}
}

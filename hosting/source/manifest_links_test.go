package source

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestALinkIntoTheProjectBecomesRelative(t *testing.T) {
	home := t.TempDir()
	dir := home + "/real/shop"
	err := errors.Join(os.MkdirAll(dir+"/public", 0o755), os.Mkdir(dir+"/storage", 0o755), os.Symlink("storage", dir+"/current"),
		os.Symlink("real", home+"/alias"), os.Symlink(dir, home+"/work"), os.Symlink(dir+"/storage", home+"/uploads"))
	if err != nil {
		t.Fatal(err)
	}
	for target, want := range map[string]string{
		dir + "/storage/app":             "../storage/app", // the application makes it later
		dir:                              "..",
		dir + "/current/app":             "../current/app",
		home + "/alias/shop/storage/app": "../storage/app",
		home + "/work/storage/app":       "../storage/app",
		home + "/uploads/app":            "../storage/app",
		"../../shop/storage":             "../storage",
		"../storage/":                    "../storage/",
		"../../other":                    "../../other",
		dir + "-other/a":                 dir + "-other/a",
		dir + "/../other":                dir + "/../other",
		"/":                              "/",
	} {
		link := filepath.Join(dir, "public", "link")
		_ = os.Remove(link) // the first round has none
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
		for _, typed := range []string{dir, home + "/alias/shop", home + "/work"} {
			m, _, err := Scan(t.Context(), typed)
			if e, _ := m.Find("public/link"); e.Target != want || err != nil {
				t.Errorf("in %s, %s becomes %q, want %q: %v", typed, target, e.Target, want, err)
			}
		}
	}
}

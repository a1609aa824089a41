package main

import (
	"os"
	"testing"
)

func TestPathsAsAShellCompletesThem(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("blog/blog", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{
		{"./shop/", "./shop/notes", "/notes"}, {"shop", "!shop/a/", "!/a/"}, {".", "./notes", "/notes"}, {"shop", "*.log", "*.log"}, {"blog", "blog/a", "blog/a"},
	} {
		if got := anchored(c[0], c[1]); got != c[2] {
			t.Errorf("--exclude %s in %s is %s, want %s", c[1], c[0], got, c[2])
		}
	}
	names := []string{"./shop/uploads/", "./var/a.db"}
	if err := new(deployFlags).cleanPaths("data", "shop", names); err != nil || names[0] != "uploads" || names[1] != "var/a.db" {
		t.Errorf("%q, %v", names, err)
	}
	for _, name := range []string{"/srv/a", "../a", ".", "*.db"} {
		if new(deployFlags).cleanPaths("data", "shop", []string{name}) == nil {
			t.Errorf("--data %s passes", name)
		}
	}
}

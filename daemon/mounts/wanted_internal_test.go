package mounts

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/internal/syncx"
)

// The list of mounts that come back keeps those that are not back yet: a daemon that ends, or is
// killed, while the colony cannot be reached has mounted some of them only.
func TestMountsNotYetBackAreRemembered(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, mountsFile)
	if err := os.WriteFile(file, []byte(`[{"volume":"main","path":"/a"},{"volume":"main","path":"/b","fuse_transport":"uring","dev":true}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	m := &Table{o: Options{Dir: dir, Log: slog.New(slog.DiscardHandler)}, opening: syncx.New(1),
		list: map[string]*mounted{"/c": {volume: "main", allow: fuse.Allow{SetUID: true}}, "/d": {volume: "main", once: true}}}
	want := func(what string, paths ...string) {
		t.Helper()
		if err := m.remember(); err != nil {
			t.Fatal(err)
		}
		raw, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Count(string(raw), "path") != len(paths) {
			t.Errorf("%s: %s", what, raw)
		}
		for _, p := range paths {
			if !strings.Contains(string(raw), `"`+p+`"`) {
				t.Errorf("%s: no %s in %s", what, p, raw)
			}
		}
	}
	want("one new mount", "/a", "/b", "/c")
	if err := m.Remove(t.Context(), "/a"); err != nil || m.stillWanted("/a") || !m.stillWanted("/b") {
		t.Errorf("a mount that is not back yet is taken away: %v", err)
	}
	want("one taken away", "/b", "/c")
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, how := range []string{`"dev": true`, `"suid": true`} { // that of /b, which is not back yet, and of /c
		if !strings.Contains(string(raw), how) {
			t.Errorf("%s is not remembered: %s", how, raw)
		}
	}
}

// Who unmounts for good while no daemon runs does not find the mount again after the next start.
func TestForgetMount(t *testing.T) {
	dir := t.TempDir()
	if remembered, err := Forget(filepath.Join(dir, "none"), "/a"); remembered || err != nil {
		t.Errorf("without a directory: %v, %v", remembered, err)
	}
	if err := writeMounts(dir, []rememberedMount{{Volume: "main", Path: "/a"}, {Volume: "main", Path: "/b"}}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		if remembered, err := Forget(dir, "/a"); remembered != want || err != nil {
			t.Errorf("remembered %v, %v; want %v", remembered, err, want)
		}
	}
	if left, err := readMounts(dir); err != nil || len(left) != 1 || left[0].Path != "/b" {
		t.Errorf("left are %+v, %v", left, err)
	}
}

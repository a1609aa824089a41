package source

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
)

func TestScanLeavesOutHistoryAndSecrets(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{".env", ".env.example", ".git/config", ".release", "lib/.git", "lib/a b", "lib.txt"} {
		full := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(full), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(full, []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("/etc", dir+"/link"); err != nil {
		t.Fatal(err)
	}
	m, left, err := Scan(t.Context(), dir)
	if err != nil || m.Check() != nil {
		t.Fatal(err, m.Check())
	}
	var paths []string
	for _, e := range m.Entries {
		paths = append(paths, e.Path+e.Target)
	}
	if !slices.Equal(paths, []string{".env.example", "lib", "lib/a b", "lib.txt", "link/etc"}) || !slices.Equal(left, []string{".env", ".git", ".release", "lib/.git"}) {
		t.Errorf("%q, without %q", paths, left)
	}
}

func TestCheckRefusesWhatIsNoTree(t *testing.T) {
	sum := strings.Repeat("a", 64)
	for name, entries := range map[string][]manifest.Entry{
		"outside":       {{Path: "../a"}},
		"absolute":      {{Path: "/a"}},
		"the top":       {{Path: "."}},
		"twice":         {{Path: "a"}, {Path: "a"}},
		"below a link":  {{Path: "a", Target: "/etc"}, {Path: "a/b", Sum: sum}},
		"no parent":     {{Path: "a/b", Sum: sum}},
		"reserved":      {{Path: ".service"}},
		"a path as sum": {{Path: "a", Sum: "../../other/" + sum}},
		"setuid":        {{Path: "a", Sum: sum, Mode: os.ModeSetuid | 0o755}},
	} {
		if err := (&manifest.Manifest{Entries: entries}).Check(); err == nil {
			t.Errorf("%s passes", name)
		}
	}
}

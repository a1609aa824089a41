package fleet

import (
	"debug/elf"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
)

func checkout(t *testing.T) string {
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":            {Data: []byte("module example.org/m\ngo 1.26\n")},
		"cmd/hello/main.go": {Data: []byte("package main\nfunc main() {}\n")},
	}); err != nil {
		t.Fatal(err)
	}
	return dir
}

func run(t *testing.T, args ...string) string {
	t.Helper()
	text, err := output(exec.Command(args[0], args[1:]...))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestItBuildsForLinuxWhateverTheDeskIs(t *testing.T) {
	t.Setenv("GOCACHE", run(t, "go", "env", "GOCACHE"))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("GOOS", "darwin")
	dir := checkout(t)
	path, err := build(t.Context(), dir, "hello", runtime.GOARCH, "hello-linux")
	if err != nil {
		t.Fatal(err)
	}
	f, err := elf.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
	if _, err := build(t.Context(), dir, "absent", runtime.GOARCH, "absent-linux"); err == nil || !strings.Contains(err.Error(), "cmd/absent") {
		t.Errorf("the compiler's words are missing: %v", err)
	}
}

func TestACheckoutThatHasChangedIsRefused(t *testing.T) {
	dir := checkout(t)
	git := func(args ...string) string {
		return run(t, append([]string{"git", "-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"}, args...)...)
	}
	git("init")
	git("add", ".")
	git("commit", "-m", "first")
	first := git("rev-parse", "HEAD")
	check := func(when string, edited, refused bool) {
		if err := unchanged(t.Context(), dir, first, edited); (err != nil) != refused {
			t.Errorf("%s: %v", when, err)
		}
	}
	check("as it was", false, false)
	git("rm", "go.mod")
	check("with a new edit", false, true)
	check("with edits, as then", true, false)
	git("commit", "-m", "second")
	check("at another commit", true, true)
}

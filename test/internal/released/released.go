// Package released gives tests the programs and files of released versions, from the repository's
// history.
package released

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// The commits of the releases, by the level of their formats.
const (
	Level1 = "a2577472e8c0f7ff00940c89e5c0aa5a1134e6e1" // 0.1.0
	Level2 = "0854be5dac1fb818599767a715096ee3449f1a00" // 0.2.0
	Level3 = "4541d7a5492b8ed61cdd52a6c0df71db3e24abe8" // 0.3.0
	Level4 = "4231448e202840f7a36ba0aa4418f1738c70e402" // 0.4.0
	Level5 = "047f86cd9c1668266ac60f21b3e1383da0c8362b" // 0.5.0
	Level6 = "09155f2575fab2d01a9d4c0a5473d002fd3bfa7a" // 0.6.0
	Level7 = "43895b5d336071381111f5846c903a7192b08c04" // 0.7.0
	Level8 = "71cccc87a936188b4a8fa3375e5fac9dad0d920f" // 0.8.0
)

// Release is the first one that wrote a level.
type Release struct {
	Version string
	Level   wire.Level
	Commit  string
}

// All lists them, oldest first. make prepare-release adds to it.
var All = []Release{
	{"0.1.0", 1, Level1},
	{"0.2.0", 2, Level2},
	{"0.3.0", 3, Level3},
	{"0.4.0", 4, Level4},
	{"0.5.0", 5, Level5},
	{"0.6.0", 6, Level6},
	{"0.7.0", 7, Level7},
	{"0.8.0", 8, Level8},
}

// Previous returns the last release, from which machines upgrade one by one.
func Previous() Release { return All[len(All)-1] }

// ldflags name the version "released". Its package has had two paths.
const ldflags = "-ldflags=-s -w" +
	" -X github.com/honeyant/honeyant/internal/version.linked=released" +
	" -X github.com/honeyant/honeyant/internal/util/version.linked=released"

// Program builds honeyant as of a commit, once for all later runs on this machine.
func Program(t *testing.T, commit string) string {
	t.Helper()
	return build(t, commit, "honeyant")
}

// Gateway does the same for honeyant-gateway.
func Gateway(t *testing.T, commit string) string {
	t.Helper()
	return build(t, commit, "honeyant-gateway")
}

func build(t *testing.T, commit, name string) string {
	t.Helper()
	commit = resolve(t, commit)
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	program := filepath.Join(cache, "honeyant-released", name+"-"+commit)
	if _, err := os.Stat(program); err == nil {
		return program
	}
	if err := os.MkdirAll(filepath.Dir(program), 0o755); err != nil {
		t.Fatal(err)
	}
	source := t.TempDir()
	top := strings.TrimSpace(run(t, "", "git", "rev-parse", "--show-toplevel"))
	run(t, top, "sh", "-c", `git archive "$1" | tar -x -C "$2"`, "sh", commit, source)
	fresh := fmt.Sprintf("%s.%d", program, os.Getpid())
	run(t, source, "go", "build", "-trimpath", "-buildvcs=false", "-o", fresh, ldflags, "./cmd/"+name)
	if err := os.Rename(fresh, program); err != nil { // whole or not at all, also with another run beside this one
		t.Fatal(err)
	}
	return program
}

// File returns a file of the repository as of a commit.
func File(t *testing.T, commit, path string) string {
	t.Helper()
	return run(t, "", "git", "show", resolve(t, commit)+":"+path)
}

func resolve(t *testing.T, commit string) string {
	t.Helper()
	full, err := exec.Command("git", "rev-parse", "--verify", commit+"^{commit}").Output()
	if err != nil {
		t.Skipf("the repository's history is not here (commit %.12s): run this in a whole clone", commit)
	}
	return strings.TrimSpace(string(full))
}

func run(t *testing.T, dir string, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, errs.String())
	}
	return out.String()
}

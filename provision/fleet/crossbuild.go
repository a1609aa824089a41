// This file builds the Linux programs from the source that this program was built from.

package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/version"
)

const module = "github.com/honeyant/honeyant"

// CrossBuild returns the file of a program of cmd/ for Linux, in the user's cache. Go's own cache
// makes a second call quick.
func CrossBuild(ctx context.Context, name, arch string) (string, error) {
	file := name + "-linux-" + arch
	path, err := moduleSource(ctx)
	if err == nil {
		path, err = build(ctx, path, name, arch, file)
	}
	if err != nil {
		return "", fmt.Errorf("%s is not beside this program, and cannot be built: %w\nCopy it there from a release, or from bin/ after `make build`", file, err)
	}
	return path, nil
}

func build(ctx context.Context, dir, name, arch, file string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "honeyant", file)
	stamp := fmt.Sprintf("-s -w -X %[1]s.linked=%[2]s -X %[1]s.commit=%[3]s", module+"/internal/version", version.Text(), version.Commit())
	cmd := exec.CommandContext(ctx, "go", "build", "-C", dir, "-tags=", "-trimpath", "-buildvcs=false", "-ldflags", stamp, "-o", path, "./cmd/"+name)
	cmd.Env = append(os.Environ(), "GOOS=linux", "GOARCH="+arch, "CGO_ENABLED=0", "GOWORK=off")
	_, err = output(cmd)
	return path, err
}

// moduleSource returns the directory of the module: a download, or the checkout if it is unchanged.
func moduleSource(ctx context.Context) (string, error) {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Sum != "" {
		cmd := exec.CommandContext(ctx, "go", "mod", "download", "-json", module+"@"+info.Main.Version)
		cmd.Dir = "/" // in no module
		text, err := output(cmd)
		var found struct{ Dir string }
		if err == nil {
			err = json.Unmarshal([]byte(text), &found)
		}
		return found.Dir, err
	}
	_, file, _, _ := runtime.Caller(0)
	if !filepath.IsAbs(file) { // -trimpath
		return "", errors.New("this program does not know where its source is")
	}
	dir := filepath.Join(file, "../../..")
	return dir, unchanged(ctx, dir, version.Commit(), slices.Contains(version.Build(), "vcs.modified=true"))
}

// unchanged checks that a checkout is at a commit, and has edits only if it had some then.
func unchanged(ctx context.Context, dir, commit string, edited bool) error {
	if commit == "unknown" {
		return nil
	}
	head, err := output(exec.CommandContext(ctx, "git", "-C", dir, "rev-parse", "HEAD"))
	if err != nil {
		return err
	}
	edits, err := output(exec.CommandContext(ctx, "git", "-C", dir, "status", "--porcelain"))
	if err == nil && (head != commit || edits != "" && !edited) {
		err = fmt.Errorf("%s has changed since this program was built; run go install ./cmd/honeyant there again", dir)
	}
	return err
}

func output(cmd *exec.Cmd) (string, error) {
	var said strings.Builder
	cmd.Stderr = &said
	text, err := cmd.Output()
	if err != nil {
		err = errors.New(strings.TrimSpace(fmt.Sprintf("%s %s: %v\n%s", cmd.Args[0], cmd.Args[1], err, &said)))
	}
	return strings.TrimSpace(string(text)), err
}

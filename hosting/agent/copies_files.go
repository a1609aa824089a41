// This file keeps the releases from which copies run on the machine's own disk. They are not
// synced, so each counts only until the next boot.

package agent

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func bootPrefix() string { return fmt.Sprintf("%.8s-", proc.BootID()) }

// LocalRelease returns where this machine has the files of a release.
func LocalRelease(nodeDir string, r spec.Release) release.Unpacked {
	name := fmt.Sprint(bootPrefix(), r.Number, "-", r.Files)
	return release.Unpacked{Dir: filepath.Join(spec.CopiesDir(nodeDir), r.App, name), Files: r.Files}
}

// Local is a release on this machine's disk. Files has a suffix while it is being unpacked.
type Local struct {
	release.Unpacked
	Number int
}

// LocalReleases lists those of this boot, the oldest first.
func LocalReleases(nodeDir, app string) (all []Local) {
	dir := filepath.Join(spec.CopiesDir(nodeDir), app)
	entries, _ := os.ReadDir(dir) // then there are none
	for _, e := range entries {
		l := Local{Unpacked: release.Unpacked{Dir: filepath.Join(dir, e.Name())}}
		if _, err := fmt.Sscanf(e.Name(), bootPrefix()+"%d-%s", &l.Number, &l.Files); err == nil {
			all = append(all, l)
		}
	}
	slices.SortFunc(all, func(a, b Local) int { return a.Number - b.Number })
	return all
}

// Discard takes a directory's name away at once, so that nobody finds half of a release. The
// function that it returns deletes the files. What that leaves goes with the next release.
func Discard(dir string) (remove func()) {
	waste := filepath.Join(filepath.Dir(dir), "."+rand.Text())
	_ = os.Rename(dir, waste) // then it stays whole
	return func() { _ = os.RemoveAll(waste) }
}

// InstallCopy unpacks a release on this machine. If that is the live one, it also installs it in
// the colony, and returns what Install would log.
func (in Children) InstallCopy(ctx context.Context, r spec.Release, uid uint32) (kept string, _ error) {
	return in.Run(ctx, InstallArgument, "installs a release of "+r.App, order{Release: r, UID: uid, NodeDir: in.NodeDir})
}

// Unpack gives this machine the files of a release, at LocalRelease.
func Unpack(ctx context.Context, colony registry.Client, tree *release.Tree, nodeDir string, r spec.Release) error {
	record, err := spec.LoadRelease(ctx, colony, r.App, r.Number)
	if err != nil {
		return err
	}
	local := LocalRelease(nodeDir, r)
	dir := filepath.Dir(local.Dir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	entries, _ := os.ReadDir(dir) // then they stay until the next release
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), bootPrefix()) {
			_ = os.RemoveAll(filepath.Join(dir, e.Name())) // as above
		}
	}
	var base release.Unpacked
	for _, earlier := range LocalReleases(nodeDir, r.App) {
		if !strings.Contains(earlier.Files, ".") { // it is whole
			base = earlier.Unpacked
		}
	}
	return tree.Unpack(ctx, local, base, record.Time)
}

// SweepCopies deletes the files of the applications that have lost their copies while this machine
// was away, and ends the live migrations that an earlier daemon has left. It returns once it has
// read the definitions.
func SweepCopies(ctx context.Context, colony registry.Client, nodeDir string) {
	entries, _ := os.ReadDir(spec.CopiesDir(nodeDir)) // most machines have none
	for _, e := range entries {
		_ = compose.EndMigration(ctx, e.Name()) // most machines have no engine
	}
	for _, e := range entries {
		await(ctx, func(ctx context.Context) bool {
			stored, err := colony.Get(ctx, spec.ServiceKey(spec.AppDir(e.Name())))
			var def spec.Service
			_ = json.Unmarshal(stored.Value, &def) // an absent one has no copies
			if err == nil && def.Release.Copies == 0 {
				Discard(filepath.Join(spec.CopiesDir(nodeDir), e.Name()))()
			}
			return err == nil
		})
	}
}

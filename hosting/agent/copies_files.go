// This file keeps the releases from which copies run on the machine's own disk. They are not
// synced, so each counts only until the next boot.

package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func bootPrefix() string { return fmt.Sprintf("%.8s-", proc.BootID()) }

// LocalRelease returns where this machine has the files of a release.
func LocalRelease(nodeDir string, r spec.Release) release.Unpacked {
	name := fmt.Sprint(bootPrefix(), r.Number, "-", r.Files)
	return release.Unpacked{Dir: filepath.Join(spec.CopiesDir(nodeDir), r.App, name), Files: r.Files}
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
	var base release.Unpacked
	entries, _ := os.ReadDir(dir) // then all is copied
	for _, e := range entries {
		name := e.Name()
		switch {
		case !strings.HasPrefix(name, bootPrefix()):
			_ = os.RemoveAll(filepath.Join(dir, name)) // else the runner does
		case !strings.Contains(name, "."): // it is whole
			base = release.Unpacked{Dir: filepath.Join(dir, name), Files: name[strings.LastIndex(name, "-")+1:]}
		}
	}
	return tree.Unpack(ctx, local, base, record.Time)
}

// SweepCopies deletes the files of the applications that have lost their copies while this machine
// was away. It returns once it has read the definitions.
func SweepCopies(ctx context.Context, colony registry.Client, nodeDir string) {
	entries, _ := os.ReadDir(spec.CopiesDir(nodeDir)) // most machines have none
	for _, e := range entries {
		await(ctx, func(ctx context.Context) bool {
			stored, err := colony.Get(ctx, spec.ServiceKey(spec.AppDir(e.Name())))
			var def spec.Service
			_ = json.Unmarshal(stored.Value, &def) // an absent one has no copies
			if err == nil && def.Release.Copies == 0 {
				_ = os.RemoveAll(filepath.Join(spec.CopiesDir(nodeDir), e.Name())) // else the next daemon does
			}
			return err == nil
		})
	}
}

// This file installs a release in a child process, under a lock. Each machine starts one; later
// ones find the work done, or finish it. The child reads the definitions while it holds the lock,
// so it never undoes a newer release.

package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
)

const (
	// InstallArgument is the command of this program that calls ServeInstall.
	InstallArgument = "install-release"
	// InstallLockFile is in an application's store.
	InstallLockFile = "install.lock"
)

// order is what the child is to install.
type order struct {
	Release spec.Release `json:"release"`
	UID     uint32       `json:"uid"`
	NodeDir string       `json:"node_dir,omitempty"` // for a release in copies
}

// Install is for Gates.Install.
func (in Children) Install(ctx context.Context, r spec.Release, uid uint32) error {
	kept, err := in.Run(ctx, InstallArgument, "installs a release of "+r.App, order{Release: r, UID: uid})
	if kept != "" {
		in.Log.Warn("files stay as an application has written them", "app", r.App, "release", r.Number, "files", fmt.Sprintf("%.2000s", kept))
	}
	return err
}

// ServeInstall is the child. Its caller must exit when it returns.
func ServeInstall(ctx context.Context, colony registry.Client, input io.Reader) error {
	return ServeChild(input, func(mount string, o order) error { return o.install(ctx, colony, mount) })
}

func (o order) install(ctx context.Context, colony registry.Client, mount string) error {
	tree, err := release.Open(mount, o.Release.App, o.UID)
	if err != nil {
		return err
	}
	defer tree.Close()
	if o.Release.InCopies() {
		if err := Unpack(ctx, colony, tree, o.NodeDir, o.Release); err != nil {
			return err
		}
	}
	lock, err := tree.Store.OpenFile(InstallLockFile, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close()
	for err = syscall.EINTR; err == syscall.EINTR; {
		err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX)
	}
	if err != nil {
		return fmt.Errorf("cannot lock %s: %w", lock.Name(), err)
	}
	if live, err := o.isLive(ctx, colony); !live {
		return err
	}
	app, err := spec.LoadApp(ctx, colony, o.Release.App)
	if err != nil && !errors.Is(err, honeyant.NotExist) {
		return err
	}
	tree.Roles = app.Roles
	tree.Roles.Static = o.UID == 0 && !o.Release.InCopies()
	tree.UID = cmp.Or(o.UID, app.UID) // a static site names none
	kept, err := tree.Install(ctx, o.Release.Files)
	for _, name := range kept {
		fmt.Fprintln(os.Stdout, name)
	}
	return err
}

// isLive gives no error for a release in copies, which may still serve beside the live one.
func (o order) isLive(ctx context.Context, colony registry.Client) (bool, error) {
	if o.Release.InCopies() {
		def, err := colony.Get(ctx, spec.ServiceKey(spec.AppDir(o.Release.App)))
		return err == nil && releaseOf(def) == o.Release, err
	}
	all, err := listWanted(ctx, colony)
	if err == nil && all[o.Release.App].release != o.Release {
		err = errors.New("its sites name another release now")
	}
	return err == nil, err
}

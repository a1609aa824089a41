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
}

// Install is for Gates.Install.
func (in Children) Install(ctx context.Context, r spec.Release, uid uint32) error {
	kept, err := in.Run(ctx, InstallArgument, "installs a release of "+r.App, order{r, uid})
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
	all, err := listWanted(ctx, colony)
	if err != nil {
		return err
	}
	if all[o.Release.App].release != o.Release {
		return errors.New("its sites name another release now")
	}
	app, err := spec.LoadApp(ctx, colony, o.Release.App)
	if err != nil && !errors.Is(err, honeyant.NotExist) {
		return err
	}
	tree.Roles = app.Roles
	tree.Roles.Static = o.UID == 0
	tree.UID = cmp.Or(o.UID, app.UID) // a static site names none
	kept, err := tree.Install(ctx, o.Release.Files)
	for _, name := range kept {
		fmt.Fprintln(os.Stdout, name)
	}
	return err
}

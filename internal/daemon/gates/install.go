// A daemon must not wait for its own mount, and the colony fences whoever loses a lock. So a child
// process takes the lock and installs. Each machine starts one; those after the first find the work
// done, or finish it.
//
// Invariant: it reads the definitions while it has the lock, so a late one undoes no later release.

package gates

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/daemon/release"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/records/apps"
	"github.com/honeyant/honeyant/internal/records/hosting"
	"github.com/honeyant/honeyant/internal/records/registry"
)

const (
	// Argument is the command of this program that calls ServeInstall.
	Argument = "install-release"
	// LockFile is in an application's store.
	LockFile = "install.lock"
)

// order is what the child reads from its input. The input's end tells it to stop.
type order struct {
	Mount   string          `json:"mount"`
	Release hosting.Release `json:"release"`
	UID     uint32          `json:"uid"`
}

// Installer starts the children of one daemon.
type Installer struct {
	NodeDir string
	Mount   func() string // "" if there is none
	// Scope is true under systemd. After a crash the child may wait for the next daemon, and
	// systemd would not start that one while the unit has a process left.
	Scope bool
	Log   *slog.Logger
}

// Install is for Keeper.Install.
func (in Installer) Install(ctx context.Context, r hosting.Release, uid uint32) error {
	mount := in.Mount()
	if mount == "" {
		return errors.New("the colony is not mounted; run there: honeyant mount /srv/colony")
	}
	line := []string{proc.Of(os.Getpid()).Program(), "--dir", in.NodeDir, Argument}
	if in.Scope {
		line = append([]string{"systemd-run", "--scope", "--quiet", "--collect", "--description=Honeyant: installs a release of " + r.App, "--"}, line...)
	}
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = []string{} // without the daemon's NOTIFY_SOCKET
	var kept, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &kept, &said
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	_ = json.NewEncoder(input).Encode(order{mount, r, uid}) // if it has ended, it says why
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err = <-ended:
	case <-ctx.Done():
		_ = cmd.Process.Kill() // the next holder of the lock goes on from any point
		return ctx.Err()
	}
	if kept.Len() > 0 {
		in.Log.Warn("files stay as an application has written them", "app", r.App, "release", r.Number, "files", fmt.Sprintf("%.2000s", kept.String()))
	}
	if text := strings.TrimSpace(said.String()); err != nil && text != "" {
		return fmt.Errorf("%.500s", strings.TrimPrefix(text, "honeyant: "))
	}
	return err
}

// ServeInstall is the child. Its caller must exit when it returns.
func ServeInstall(ctx context.Context, colony registry.Client, input io.Reader) error {
	var o order
	if err := json.NewDecoder(input).Decode(&o); err != nil {
		return fmt.Errorf("only the daemon starts this: %w", err)
	}
	ended := make(chan error, 2)
	go func() { ended <- o.install(ctx, colony) }()
	go func() {
		_, _ = io.Copy(io.Discard, input) // an error is an end too
		ended <- errors.New("the daemon has ended")
	}()
	return <-ended
}

func (o order) install(ctx context.Context, colony registry.Client) error {
	tree, err := release.Open(o.Mount, o.Release.App, o.UID)
	if err != nil {
		return err
	}
	defer tree.Close()
	lock, err := tree.Store.OpenFile(LockFile, os.O_RDWR|os.O_CREATE, 0o600)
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
	all, err := list(ctx, colony)
	if err != nil {
		return err
	}
	if all[o.Release.App].release != o.Release {
		return errors.New("its sites name another release now")
	}
	app, err := apps.Load(ctx, colony, o.Release.App)
	if err != nil && !errors.Is(err, honeyant.NotExist) {
		return err
	}
	tree.Roles = app.Roles
	tree.Roles.Static = o.UID == 0
	kept, err := tree.Install(ctx, o.Release.Files)
	for _, name := range kept {
		fmt.Fprintln(os.Stdout, name)
	}
	return err
}

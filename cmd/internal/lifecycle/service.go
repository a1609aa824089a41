// This file starts and stops the daemon under systemd, OpenRC or a container's entry point. A start
// returns when the daemon answers, or with the reason why it does not.

package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/container"
)

// serviceUnit is the unit that starts the daemon.
const serviceUnit = "honeyant.service"

// reloadDeadline bounds the service manager's reading of its files.
const reloadDeadline = 30 * time.Second

// ChangeService writes the service's files, and makes the manager read them if any has changed.
func ChangeService(ctx context.Context, write func(root, manager string) (changed bool, err error)) error {
	manager := dist.Manager()
	changed, err := write("/", manager)
	if !changed {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, reloadDeadline)
	defer cancel()
	if manager == "openrc" {
		return errors.Join(err, exec.CommandContext(ctx, "rc-update", "--update").Run())
	}
	return errors.Join(err, exec.CommandContext(ctx, "systemctl", "daemon-reload").Run())
}

// checkService updates the files of the service that has started this daemon, since the program may
// have been replaced by hand. It warns of units that systemd restarts with the daemon.
func checkService(ctx context.Context, log *slog.Logger) {
	systemd := ownUnit() == serviceUnit
	if os.Geteuid() != 0 || !systemd && os.Getenv("RC_SVCNAME") != "honeyant" {
		return
	}
	if err := ChangeService(ctx, dist.Refresh); err != nil {
		log.Warn("cannot update the files of the service", "error", err)
	}
	if !systemd {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askSystemd)
	defer cancel()
	bound, _ := systemctl(ctx, "show", "--value", "--property=RequiredBy,RequisiteOf,BoundBy,ConsistsOf", serviceUnit) // only for a warning
	if units := strings.Join(strings.Fields(bound), " "); units != "" {
		log.Warn("these units restart with the daemon, and can lose writes if it crashes; see honeyant help mounts", "units", units)
	}
}

// Deadline bounds a stop or a start. A stopping daemon first serves other units.
const Deadline = othersDeadline + 2*flushTime

// Stop stops the daemon of dir, and ends its mounts.
func Stop(ctx context.Context, dir string) error {
	switch howto.Current() {
	case howto.Systemd:
		return manage(ctx, "systemctl", "stop", "honeyant")
	case howto.OpenRC:
		return manage(ctx, "rc-service", "honeyant", "stop")
	}
	return container.Stop(ctx, dir)
}

// Start starts the daemon of dir, now and at each boot.
func Start(ctx context.Context, dir string) (err error) {
	switch howto.Current() {
	case howto.Systemd:
		err = manage(ctx, "systemctl", "enable", "--now", "honeyant")
	case howto.OpenRC:
		err = errors.Join(manage(ctx, "rc-update", "add", "honeyant"), manage(ctx, "rc-service", "honeyant", "start"))
	default:
		err = container.Start(dir)
	}
	if err != nil {
		return err
	}
	for {
		err = api.NewClient(dir).Ping(ctx)
		if err == nil {
			return nil
		}
		if refusal := container.Refusal(dir); refusal != "" {
			return errors.New(refusal)
		}
		if wait.For(ctx, lookPace) != nil {
			return err
		}
	}
}

// manage runs a command of the service manager.
func manage(ctx context.Context, line ...string) error {
	out, err := exec.CommandContext(ctx, line[0], line[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

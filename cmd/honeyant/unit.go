//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/util/howto"
)

// serviceUnit is the unit that starts it.
const serviceUnit = "honeyant.service"

// reloadDeadline bounds the service manager's reading of its files.
const reloadDeadline = 30 * time.Second

// startHint says how the daemon is started. A service manager that has nothing for it yet gets it.
func startHint(ctx context.Context, o *options) string {
	if o.dir != serviceDir {
		return "Start it: honeyant serve --dir " + o.dir
	}
	if howto.InImage() {
		return "Start it: " + howto.Start()
	}
	manager := dist.Manager()
	if manager == "" || os.Geteuid() != 0 {
		return "Start it: honeyant serve"
	}
	program, err := os.Executable()
	if err == nil {
		err = changeService(ctx, func(root, manager string) (bool, error) { return dist.Install(root, manager, program) })
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "honeyant: the service for %s could not be installed: %v\n", manager, err)
		return "Start it: honeyant serve"
	}
	if manager == "openrc" {
		return "Start it: rc-update add honeyant && rc-service honeyant start"
	}
	return "Start it: systemctl enable --now honeyant"
}

// changeService writes the service's files, and makes the manager read them if any has changed.
func changeService(ctx context.Context, write func(root, manager string) (changed bool, err error)) error {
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

// newRefresh returns the command for installers that replace only the program.
func newRefresh() *cobra.Command {
	return &cobra.Command{
		Use: "refresh-service", Short: "Bring the files of an installed service up to date; installers run this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant refresh-service",
		RunE:    func(cmd *cobra.Command, _ []string) error { return changeService(cmd.Context(), dist.Refresh) },
	}
}

// checkService updates the files of the service that has started this daemon, since the program may
// have been replaced by hand. It warns of units that systemd restarts with the daemon.
func checkService(ctx context.Context, log *slog.Logger) {
	systemd := ownUnit() == serviceUnit
	if os.Geteuid() != 0 || !systemd && os.Getenv("RC_SVCNAME") != "honeyant" {
		return
	}
	if err := changeService(ctx, dist.Refresh); err != nil {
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

// This file asks systemd to restart a runner at once for a new release, without the usual pause.
// The request starts no stopped unit, and cancels no stop.

package agent

import (
	"context"
	"os/signal"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// restartDeadline bounds the request. The unit's own pause is hardly longer.
const restartDeadline = 2 * time.Second

// RestartOwnUnit is for the runner of an old definition, whose command has ended. It does nothing
// under another supervisor. Its caller must exit, since it may no longer hear a stop signal.
func RestartOwnUnit(ctx context.Context, old, next *spec.Service) {
	var units Systemd
	if units.text("/", old) != units.text("/", next) { // the daemon needs the pause for its reload
		return
	}
	unit := old.Unit() + ".service"
	ours := func(g proc.Cgroup) bool { return path.Base(g.Path) == unit }
	if !slices.ContainsFunc(proc.Self.Cgroups(), ours) {
		return
	}
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT) // the last would print all stacks
	ctx, cancel := context.WithTimeout(ctx, restartDeadline)
	defer cancel()
	_, _ = systemctl(ctx, "try-restart", "--no-block", "--job-mode=fail", unit) // else it comes after the pause
}

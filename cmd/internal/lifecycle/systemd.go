// This file asks systemd whether a SIGTERM means a stop, a restart or a shutdown. Each question has
// a deadline.

package lifecycle

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path"
	"strings"
	"time"

	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// askSystemd bounds a question to systemd.
	askSystemd = 10 * time.Second
	// othersDeadline bounds how long a stopping daemon serves other units that are still stopping.
	othersDeadline = 5 * time.Minute
	// flushTime is TimeoutStopSec= of honeyant.service.
	flushTime = time.Minute
	// A job may be runnable and not running yet, so systemd must look quiet several times.
	quietLooks, lookPace = 3, 100 * time.Millisecond
)

// ownUnit returns the system service of which this is the daemon, or "".
func ownUnit() string {
	if os.Getenv("NOTIFY_SOCKET") == "" || os.Geteuid() != 0 {
		return ""
	}
	for _, group := range proc.Self.Cgroups() {
		if unit := path.Base(group.Path); strings.HasSuffix(unit, ".service") {
			return unit
		}
	}
	return ""
}

// systemctl runs that program until it succeeds: the SIGTERM for the whole unit may hit it too.
func systemctl(ctx context.Context, args ...string) (string, error) {
	for {
		out, err := exec.CommandContext(ctx, "systemctl", args...).Output()
		if err == nil || wait.For(ctx, lookPace) != nil {
			return string(out), err
		}
	}
}

// job is a line of `systemctl list-jobs`.
type job struct{ unit, kind, state string }

func systemdJobs(ctx context.Context) (all []job, err error) {
	ctx, cancel := context.WithTimeout(ctx, askSystemd)
	defer cancel()
	out, err := systemctl(ctx, "list-jobs", "--no-legend", "--no-pager", "--full")
	for line := range strings.Lines(out) { // 123 honeyant.service restart running
		if f := strings.Fields(line); len(f) == 4 {
			all = append(all, job{f[1], f[2], f[3]})
		}
	}
	return all, err
}

// restarts reports whether systemd starts the daemon again after the SIGTERM that it has got.
func restarts(ctx context.Context) bool {
	unit := ownUnit()
	if unit == "" {
		return false
	}
	all, err := systemdJobs(ctx)
	if err != nil {
		return true // if this is wrong, programs only get their error a minute later
	}
	for _, j := range all {
		if j.unit == unit && j.kind != "start" {
			return strings.HasSuffix(j.kind, "restart")
		}
	}
	// The signal is not systemd's. It may be from kill(1), or from a program that frees memory.
	ctx, cancel := context.WithTimeout(ctx, askSystemd)
	defer cancel()
	state, _ := systemctl(ctx, "show", "--property=Restart,ActiveState", unit) // no answer is a no
	return strings.Contains(state, "Restart=always") && !strings.Contains(state, "deactivating")
}

// outlastOthers returns when the programs on the mounts have had their time to save and exit. It
// stops the services that require a mount, because systemd cannot pass on stops without restarts.
// Then it waits for all that are stopping anyway: at shutdown, containers, logins and Samba have
// no order with the daemon.
func outlastOthers(ctx context.Context, log *slog.Logger) {
	if ownUnit() != serviceUnit {
		return
	}
	daemon.Notify("STATUS=Serving until other units have stopped", fmt.Sprint("EXTEND_TIMEOUT_USEC=", (othersDeadline+flushTime).Microseconds()))
	ctx, cancel := context.WithTimeout(ctx, othersDeadline)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "systemctl", "stop", "honeyant-mount@*.service").CombinedOutput(); err != nil {
		log.Warn("cannot stop the services on the mounts", "error", err, "systemctl", strings.TrimSpace(string(out)))
	}
	for quiet := 1; ; quiet++ {
		all, err := systemdJobs(ctx)
		for _, j := range all {
			if j.kind == "stop" && j.state == "running" && j.unit != serviceUnit && !strings.HasPrefix(j.unit, holderUnits) &&
				(strings.HasSuffix(j.unit, ".service") || strings.HasSuffix(j.unit, ".scope")) {
				quiet = 0
			}
		}
		if err != nil || quiet == quietLooks || wait.For(ctx, lookPace) != nil {
			return
		}
	}
}

package agent

// The units lie in /run, and the daemon writes them anew after each boot. So a machine never starts
// a service that was removed, or forbidden, while it was off, and an uninstalled one keeps nothing.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// systemctlDeadline bounds a call of systemctl. None waits for a unit.
const systemctlDeadline = time.Minute

// errStopping asks for another call of Keep.
var errStopping = errors.New("a unit is still stopping")

const unitMark = "# Honeyant writes this file at each boot."

const unitText = unitMark + ` To change it: systemctl edit %[1]s
[Unit]
Description=Honeyant: the service in %[2]s
Requires=honeyant-mount@%[3]s.service
After=honeyant-mount@%[3]s.service
StartLimitIntervalSec=0

[Service]
ExecStart=%[4]s service run %[2]s
SyslogIdentifier=%[1]s
Restart=always
RestartSec=2
# Only honeyant gets the signal. It passes it on, and keeps the time.
KillMode=mixed
KillSignal=SIG%[5]s
TimeoutStopSec=infinity
SuccessExitStatus=130 143
# A process that the kernel kills for memory must not take the runner along.
OOMPolicy=continue
LimitNOFILE=65536
LimitMEMLOCK=128M
`

// Systemd keeps the units of a machine.
type Systemd struct {
	Dir       string // of the units
	Program   string
	Systemctl func(ctx context.Context, args ...string) (string, error)

	loaded  map[string]string // the text of each unit that this daemon has had systemd read
	started map[string]bool   // the units that it has started with that text
	// spared has the units that are stopped but stay loaded, since their services return soon. The
	// value is true once systemd has taken the stop.
	spared map[string]bool
}

// OwnSystemd returns nil unless this process is honeyant.service. A daemon that was started by hand
// has no unit for its mounts, and may not be the machine's only one.
func OwnSystemd() *Systemd {
	ours := func(g proc.Cgroup) bool { return path.Base(g.Path) == "honeyant.service" }
	program, err := os.Executable()
	if err != nil || os.Geteuid() != 0 || os.Getenv("NOTIFY_SOCKET") == "" || !slices.ContainsFunc(proc.Self.Cgroups(), ours) {
		return nil
	}
	return &Systemd{Dir: "/run/systemd/system", Program: program, Systemctl: systemctl}
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, systemctlDeadline)
	defer cancel()
	cmd := exec.CommandContext(ctx, "systemctl", args...)
	cmd.Env = []string{} // with the daemon's NOTIFY_SOCKET, it would report its exit there
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w: %s", args[0], err, bytes.TrimSpace(out))
	}
	return string(bytes.TrimSpace(out)), nil
}

// Keep has a unit for each service, and no others. It returns the failures by unit. It starts a
// unit only once, so that a person can stop it, and restarts none: `service run` follows changes.
func (d *Systemd) Keep(ctx context.Context, mount string, all []spec.Service) (failed map[string]error, _ error) {
	failed, wanted := map[string]error{}, map[string]string{}
	for _, s := range all {
		wanted[s.Unit()] = d.text(mount, &s)
		delete(d.spared, s.Unit())
	}
	if d.loaded == nil {
		d.loaded, d.started = map[string]string{}, map[string]bool{}
	}
	removed, err := d.removeOthers(ctx, wanted)
	var changed []string
	for unit, text := range wanted {
		if d.loaded[unit] != text {
			failed[unit] = d.write(unit, text)
			changed = append(changed, unit)
		}
	}
	var unread error
	if removed || len(changed) > 0 { // not for each try at a masked unit: a reload is expensive
		_, unread = d.Systemctl(ctx, "daemon-reload")
	}
	for _, unit := range changed {
		failed[unit] = errors.Join(failed[unit], unread)
		if failed[unit] == nil {
			d.loaded[unit], d.started[unit] = wanted[unit], false
		}
	}
	for unit := range wanted {
		if failed[unit] == nil && !d.started[unit] {
			// In its usual mode, the start would cancel a stop of the daemon.
			_, failed[unit] = d.Systemctl(ctx, "start", "--no-block", "--job-mode=fail", unit+".service")
			d.started[unit] = failed[unit] == nil
		}
	}
	return failed, errors.Join(err, unread)
}

// unmounted has Keep start the units again, which may have stopped with their mount.
func (d *Systemd) unmounted() { clear(d.started) }

// removeOthers does not wait for the stops. systemd keeps a unit in memory until it has ended, but
// without its file it would forget KillMode at the reload. So the file goes at a later call.
func (d *Systemd) removeOthers(ctx context.Context, wanted map[string]string) (removed bool, err error) {
	files, _ := filepath.Glob(filepath.Join(d.Dir, spec.UnitPrefix+"*.service")) // the pattern is well-formed
	for _, file := range files {
		unit := strings.TrimSuffix(filepath.Base(file), ".service")
		if wanted[unit] != "" {
			continue
		}
		text, _ := os.ReadFile(file) // then it is not ours
		if !bytes.HasPrefix(text, []byte(unitMark)) {
			continue
		}
		delete(d.started, unit)
		if _, isSpared := d.spared[unit]; isSpared {
			err = errors.Join(err, d.stopSpared(ctx, unit))
			continue
		}
		delete(d.loaded, unit)
		_, fault := d.Systemctl(ctx, "stop", "--no-block", unit+".service")
		state, _ := d.Systemctl(ctx, "show", "--value", "--property=ActiveState", unit+".service") // then it is asked again
		if state != "inactive" && state != "failed" {
			err = errors.Join(err, fault, errStopping)
			continue
		}
		removed, err = true, errors.Join(err, os.Remove(file))
	}
	return removed, err
}

func (d *Systemd) write(unit, text string) error {
	next := filepath.Join(d.Dir, ".honeyant-service")
	if err := os.WriteFile(next, []byte(text), 0o644); err != nil {
		return err
	}
	return os.Rename(next, filepath.Join(d.Dir, unit+".service"))
}

func (d *Systemd) text(mount string, s *spec.Service) string {
	dir := path.Join(mount, s.Path)
	text := fmt.Sprintf(unitText, s.Unit(), quote(dir), escapePath(mount), quote(d.Program), s.Signal())
	switch {
	case s.Recipe != "":
		text += fmt.Sprintf("OOMScoreAdjust=%d\n", isolation.DatabaseScore)
	case s.Release.App != "" && s.HasOwnUser():
		text += strings.Join(isolation.Sandbox{UID: s.UID}.Settings(), "\n") + "\n"
	}
	return text
}

// quote makes one word of ExecStart=.
func quote(word string) string {
	var b strings.Builder
	for _, c := range []byte(word) {
		switch {
		case c == '%' || c == '$':
			b.Write([]byte{c, c})
		case c < ' ' || c > '~' || c == '"' || c == '\\':
			fmt.Fprintf(&b, `\x%02x`, c)
		default:
			b.WriteByte(c)
		}
	}
	return `"` + b.String() + `"`
}

// escapePath is `systemd-escape --path`.
func escapePath(p string) string {
	var b strings.Builder
	for i, c := range []byte(strings.Trim(p, "/")) {
		switch {
		case c == '/':
			b.WriteByte('-')
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c == ':', c == '.' && i > 0:
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, `\x%02x`, c)
		}
	}
	return b.String()
}

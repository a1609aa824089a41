package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// service is the gateway's service, by the name of its manager: systemd or openrc.
type service string

const (
	serviceName    = "honeyant-gateway"
	serviceControl = "/run/honeyant-gateway"
	openRCLog      = "/var/log/honeyant-gateway.log"

	// serviceDeadline bounds a command of the manager. At boot a start waits for the daemon's.
	serviceDeadline = 4 * time.Minute
)

func manage(ctx context.Context, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, serviceDeadline)
	defer cancel()
	out, err := exec.CommandContext(ctx, program, args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return string(out), err
}

// do takes start, restart, stop, enable or disable.
func (s service) do(ctx context.Context, verb string) (err error) {
	switch {
	case s == "systemd":
		_, err = manage(ctx, "systemctl", verb, serviceName)
	case verb == "enable":
		_, err = manage(ctx, "rc-update", "add", serviceName, "default")
	case verb == "disable":
		_, err = manage(ctx, "rc-update", "delete", serviceName, "default")
	default:
		_, err = manage(ctx, "rc-service", serviceName, verb)
	}
	return err
}

// lastWords matches the error with which a gateway ends.
var lastWords = regexp.MustCompile(`(?m)^honeyant gateway: (.*)`)

// start starts or restarts the service. Its error is the gateway's own, if the log has one.
func (s service) start(ctx context.Context) error { return s.begin(ctx, "restart") }

func (s service) begin(ctx context.Context, verb string) error {
	since := fmt.Sprintf("--since=@%.3f", float64(time.Now().UnixMilli())/1000)
	err := s.do(ctx, verb)
	if err == nil {
		return nil
	}
	if said := s.lastError(ctx, since); said != "" {
		return fmt.Errorf("the gateway does not start: %s", said)
	}
	return err
}

// lastError returns the error with which a gateway has ended, or "". since is for journalctl.
func (s service) lastError(ctx context.Context, since string) string {
	var log string // without it the manager's words must do
	if s == "systemd" {
		_, _ = manage(ctx, "journalctl", "--sync")
		log, _ = manage(ctx, "journalctl", "--no-pager", "--output=cat", "--unit="+serviceName, since)
	} else {
		log, _ = manage(ctx, "tail", "-n", "1", openRCLog)
	}
	if said := lastWords.FindAllStringSubmatch(log, -1); said != nil {
		return said[len(said)-1][1]
	}
	return ""
}

// install writes the service's missing files, and gives it the rights for the additions.
func (s service) install(ctx context.Context, all []server.Addition) error {
	program, err := os.Executable()
	if err == nil {
		err = dist.InstallGateway("/", string(s), program)
	}
	if err != nil || s != "systemd" {
		return err
	}
	mounts, err := proc.Mounts()
	if err != nil {
		return err
	}
	dirs := writable(all, mounts)
	if err := dist.AllowGateway("/", dirs, capabilitiesFor(all, len(dirs) > 0)); err != nil {
		return err
	}
	_, err = manage(ctx, "systemctl", "daemon-reload")
	return err
}

// writableDirs returns the real paths of the directories that clients write to, or that hold
// sessions.
func writableDirs(all []server.Addition) (dirs []string) {
	for _, a := range all {
		for _, dir := range []string{a.Dav, a.S3, a.SFTP, a.PHP} {
			if dir != "" {
				dirs = append(dirs, realPath(dir))
			}
		}
	}
	return dirs
}

func realPath(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

func within(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/") })
}

// writable returns where the service may write. That includes the colony from the first addition
// on, so that a later drive needs no restart. The daemon's socket gives it as much anyway.
func writable(all []server.Addition, mounts []proc.Mount) (dirs []string) {
	if len(all) == 0 {
		return nil
	}
	for _, m := range mounts {
		// systemd starts no unit that names a mount whose daemon is stopped.
		if above := filepath.Dir(m.Point); m.Type == "fuse.honeyant" && within(above, "/srv", "/mnt", "/media") {
			dirs = append(dirs, above)
		} else if m.Type == "fuse.honeyant" {
			dirs = append(dirs, m.Point)
		}
	}
	for _, dir := range writableDirs(all) {
		if !within(dir, dirs...) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

var capabilityBits = map[string]uint{
	"CAP_CHOWN": unix.CAP_CHOWN, "CAP_DAC_OVERRIDE": unix.CAP_DAC_OVERRIDE, "CAP_FOWNER": unix.CAP_FOWNER,
	"CAP_SETUID": unix.CAP_SETUID, "CAP_SETGID": unix.CAP_SETGID, "CAP_KILL": unix.CAP_KILL,
}

func capabilitiesFor(all []server.Addition, writes bool) (names []string) {
	if writes {
		names = []string{"CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER"}
	}
	if slices.ContainsFunc(all, func(a server.Addition) bool { return a.Terminal != "" && a.Terminal != "root" }) {
		names = append(names, "CAP_SETUID", "CAP_SETGID", "CAP_KILL")
	}
	return names
}

// confines reports whether the service's process lacks a right that the additions need. It asks
// the kernel, since the unit's files may have changed after the start.
func (s service) confines(pid int, adds []server.Addition) bool {
	p := proc.Of(pid)
	inUnit := func(group proc.Cgroup) bool { return strings.Contains(group.Path, "/"+serviceName+".service") }
	if s != "systemd" || !slices.ContainsFunc(p.Cgroups(), inUnit) {
		return false
	}
	dirs := writableDirs(adds)
	has := p.Status().Number("CapBnd", 16) // a process that is gone has no rights
	lacks := func(name string) bool { return has&(1<<capabilityBits[name]) == 0 }
	readOnly := func(dir string) bool {
		var fs unix.Statfs_t
		return unix.Statfs(p.Root()+dir, &fs) != nil || fs.Flags&unix.ST_RDONLY != 0
	}
	return slices.ContainsFunc(capabilitiesFor(adds, len(dirs) > 0), lacks) || slices.ContainsFunc(dirs, readOnly)
}

// check refuses paths that the service cannot see.
func (s service) check(adds []server.Addition) error {
	for _, a := range adds {
		for _, path := range []string{a.Root, a.PHP, a.Dav, a.S3, a.SFTP, a.Users} {
			if s == "systemd" && path != "" && within(realPath(path), "/tmp", "/var/tmp") {
				return fmt.Errorf("the service has temporary directories of its own, and would not see %s: move it, or use honeyant gateway run", path)
			}
		}
	}
	return nil
}

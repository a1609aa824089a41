// Package doctor looks at a machine before anything runs on it, and says what is missing and how to
// get it: /dev/fuse, the port, disk, memory, clock, tools, and whether the daemon answers. It
// changes nothing.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/frontend/fuse"
	"github.com/honeyant/honeyant/frontend/fuse/uring"
)

// Level is how bad a finding is.
type Level string

// Good is fine, Note is worth knowing, Bad keeps the colony from working here.
const (
	Good Level = "ok"
	Note Level = "note"
	Bad  Level = "BAD"
)

// Finding is one thing that was looked at.
type Finding struct {
	Subject string `json:"subject"`
	Level   Level  `json:"level"`
	Text    string `json:"text"`
	Mend    string `json:"mend,omitempty"` // the command or step that helps
}

const (
	minMemory = 400 << 20 // bytes of RAM below which a machine is too small
	minDisk   = 2 << 30   // bytes free below which a store makes no sense
)

// Look looks at this machine and at the node directory, which need not exist yet.
func Look(ctx context.Context, dir string) []Finding {
	distro := thisDistribution()
	cfg, err := config.Load(dir)
	if err != nil {
		cfg = config.Default() // it need not be there yet
	}
	now := askDaemon(ctx, dir)
	return append([]Finding{
		checkSystem(distro, fuse.OldKernel()),
		checkFUSE(distro),
		checkTransport(uring.Look(), os.Geteuid() == 0, true, fuse.Transport(cfg.FUSETransport), now.status.Mounts),
		checkUser(),
		checkPort(cfg.Listen, now),
		checkDisk(dir),
		checkMemory(),
		checkClock(),
		checkTools(distro),
		checkDaemon(dir, now),
	}, checkMounts(&now.status)...)
}

// checkSystem names the system; old is what there is to say about its kernel.
func checkSystem(d distribution, old string) Finding {
	f := Finding{Subject: "system", Level: Good, Text: fmt.Sprintf("%s, kernel %s", d.name, kernelRelease())}
	if old != "" {
		f.Level, f.Text, f.Mend = Note, f.Text+"; "+old, "a newer kernel; a machine that only keeps a store needs none"
	}
	return f
}

func kernelRelease() string {
	text, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(text))
}

func checkFUSE(d distribution) Finding {
	f := Finding{Subject: "mounting", Level: Good, Text: "/dev/fuse is there"}
	dev, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	switch {
	case err == nil:
		dev.Close()
		return checkRequests(f, requestLimits)
	case os.IsNotExist(err):
		f.Level, f.Text, f.Mend = Bad, "there is no /dev/fuse, so nothing can be mounted (a store works without)", "modprobe fuse   (in a container: run it with --device /dev/fuse --cap-add SYS_ADMIN)"
	case os.IsPermission(err):
		f.Level, f.Text, f.Mend = Bad, "/dev/fuse may not be opened by this user", "run the daemon as root, or: "+d.packageLine("fuse3")
	default:
		f.Level, f.Text, f.Mend = Bad, "/dev/fuse: "+err.Error(), "modprobe fuse"
	}
	return f
}

// requestLimits has files that say after how many seconds the kernel takes a daemon for dead that
// has not answered; 0, or no such file: never.
const requestLimits = "/proc/sys/fs/fuse"

// checkRequests warns of a limit for requests: a program that waits for a lock is one.
func checkRequests(f Finding, dir string) Finding {
	for _, name := range []string{"default_request_timeout", "max_request_timeout"} {
		raw, err := os.ReadFile(filepath.Join(dir, name))
		if limit := strings.TrimSpace(string(raw)); err == nil && limit != "0" {
			f.Level, f.Mend = Note, "sysctl fs.fuse."+name+"=0"
			f.Text = fmt.Sprintf("/dev/fuse is there, but the kernel ends a mount when a program has waited for a lock for %s s", limit)
		}
	}
	return f
}

// checkTransport tells how file calls reach the daemon: as the configuration wants it and the
// machine can, and at the mounts that are there. outlive says that mounts over /dev/fuse go on when
// the daemon restarts. Unless io_uring is insisted on, all else concerns speed.
func checkTransport(s uring.State, root, outlive bool, want fuse.Transport, mounts []admin.MountStatus) Finding {
	f := transportOfNew(s, root)
	switch {
	case root && outlive && want != fuse.TransportURing:
		f.Text = "file calls come over /dev/fuse, so programs keep their open files when the daemon restarts"
		f.Mend = ""
		if f.Level == Good {
			f.Mend = `fuse_transport = "uring" makes small files quicker, but each restart of the daemon takes programs their open files`
		}
		f.Level = Good
	case want == fuse.TransportDev:
		f.Text, f.Mend = "file calls come over /dev/fuse, as fuse_transport in honeyant.toml says", ""
		if f.Level == Good {
			f.Mend = `fuse_transport = "auto" takes io_uring, which makes small files quicker`
		}
		f.Level = Good
	case want == fuse.TransportURing && f.Level != Good:
		f.Text = strings.Replace(f.Text, "file calls come over /dev/fuse", `nothing can be mounted, since fuse_transport in honeyant.toml is "uring"`, 1)
		if !s.Kernel || s.Rings != nil {
			f.Level = Bad
		}
		if f.Mend == "" {
			f.Mend = `fuse_transport = "auto" takes /dev/fuse then`
		}
	}
	for _, m := range mounts {
		f.Text += fmt.Sprintf("; %s is mounted over %s", m.Path, fuse.Transport(m.Transport).Text())
	}
	return f
}

// transportOfNew tells how file calls of a new mount come if the machine decides; Good is io_uring.
func transportOfNew(s uring.State, root bool) Finding {
	f := Finding{Subject: "transport", Level: Note}
	switch {
	case !s.Kernel:
		f.Text = "file calls come over /dev/fuse: this kernel has no FUSE over io_uring (Linux 6.14 with CONFIG_FUSE_IO_URING), which makes small files quicker"
	case s.Rings != nil:
		f.Text = "file calls come over /dev/fuse: " + s.Rings.Error()
		f.Mend = "sysctl kernel.io_uring_disabled=0   (in a container: a seccomp profile that allows io_uring)"
	case !root && !s.Switch:
		f.Text = "file calls come over /dev/fuse, unless the daemon runs as root: FUSE over io_uring is off"
		f.Mend = "run the daemon as root; it turns " + uring.Parameter + " on"
	case !s.Switch:
		f.Level, f.Text = Good, "file calls come over io_uring; the first mount turns that on for this machine: "+uring.Parameter
		f.Mend = "to turn it on at each start of the machine: echo options fuse enable_uring=Y > /etc/modprobe.d/fuse.conf"
	default:
		f.Level, f.Text = Good, "file calls come over io_uring"
	}
	return f
}

func checkUser() Finding {
	if os.Geteuid() == 0 {
		return Finding{Subject: "user", Level: Good, Text: "root"}
	}
	return Finding{Subject: "user", Level: Note, Text: "not root: mounts for all users and read-ahead tuning need root", Mend: "run the daemon by its systemd unit (make install)"}
}

func checkPort(listen string, now daemonNow) Finding {
	f := Finding{Subject: "port", Level: Good, Text: listen + " is free"}
	if now.err == nil {
		f.Text = listen + " is used by this node's daemon"
		return f
	}
	ln, err := net.Listen("tcp", listen)
	if err != nil && now.hidden() {
		f.Level, f.Text, f.Mend = Note, listen+" is in use, as a rule by this node's daemon", "sudo honeyant doctor"
		return f
	}
	if err != nil {
		f.Level, f.Text, f.Mend = Bad, fmt.Sprintf("%s cannot be listened on: %v", listen, err), "ss -ltnp   shows who has it; or choose another: --listen"
		return f
	}
	ln.Close()
	f.Mend = "the other machines must be able to reach it: open the port in the firewall of the machine and of the cloud"
	return f
}

// existingParent is the nearest directory upwards that exists.
func existingParent(dir string) string {
	for {
		if _, err := os.Stat(dir); err == nil || dir == filepath.Dir(dir) {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

func checkDisk(dir string) Finding {
	var st syscall.Statfs_t
	parent := existingParent(dir)
	if err := syscall.Statfs(parent, &st); err != nil {
		return Finding{Subject: "disk", Level: Bad, Text: parent + ": " + err.Error()}
	}
	free := int64(st.Bavail) * st.Bsize
	f := Finding{Subject: "disk", Level: Good, Text: fmt.Sprintf("%.1f GiB free for %s", float64(free)/(1<<30), dir)}
	switch {
	case int64(st.Type) == 0x65735546:
		f.Level, f.Text, f.Mend = Bad, dir+" lies in a FUSE mount; a node must not live in the file system it serves", "choose another --dir"
	case free < minDisk:
		f.Level, f.Mend = Note, "little room for a store: free some, or join with --capacity 0 to mount only"
	}
	return f
}

func checkMemory() Finding {
	var info syscall.Sysinfo_t
	if err := syscall.Sysinfo(&info); err != nil {
		return Finding{Subject: "memory", Level: Note, Text: err.Error()}
	}
	total := uint64(info.Totalram) * uint64(info.Unit)
	f := Finding{Subject: "memory", Level: Good, Text: fmt.Sprintf("%.0f MiB", float64(total)/(1<<20))}
	if total < minMemory {
		f.Level, f.Mend = Note, "less than 400 MiB: keep --memory 96MiB and few other programs"
	}
	return f
}

func checkClock() Finding {
	f := Finding{Subject: "clock", Level: Good, Text: time.Now().UTC().Format(time.RFC3339)}
	var tx syscall.Timex
	state, err := syscall.Adjtimex(&tx)
	const timeError = 5 // TIME_ERROR: not synchronised
	switch {
	case time.Now().Year() < 2025:
		f.Level, f.Text, f.Mend = Note, "the clock is far off ("+f.Text+"); nothing depends on it, but file times will look odd", "timedatectl set-ntp true"
	case err == nil && state == timeError:
		f.Level, f.Text, f.Mend = Note, f.Text+", not synchronised; nothing depends on it, but file times may look odd", "timedatectl set-ntp true"
	}
	return f
}

// daemonNow is what the daemon of a directory says, or why it says nothing.
type daemonNow struct {
	status admin.Status
	err    error
}

// hidden reports whether this user may not ask the daemon, or know whether there is one.
func (d *daemonNow) hidden() bool { return errors.Is(d.err, honeyant.Permission) }

func askDaemon(ctx context.Context, dir string) (now daemonNow) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	now.err = admin.NewClient(dir).Call(ctx, "status", nil, &now.status)
	return now
}

func checkDaemon(dir string, now daemonNow) Finding {
	if now.hidden() {
		return Finding{Subject: "colony", Level: Note, Text: honeyant.Plain(now.err), Mend: "sudo honeyant doctor"}
	}
	if _, err := os.Stat(filepath.Join(dir, "identity")); err != nil {
		return Finding{Subject: "colony", Level: Note, Text: "this machine is in no colony yet", Mend: "honeyant init, or honeyant join ..."}
	}
	s := &now.status
	if now.err != nil {
		return Finding{Subject: "colony", Level: Bad, Text: now.err.Error(), Mend: "systemctl start honeyant   (journalctl -u honeyant says why it stopped)"}
	}
	f := Finding{Subject: "colony", Level: Good, Text: s.Headline}
	if s.Health != "ok" {
		f.Level, f.Mend = Note, "honeyant status"
	}
	return f
}

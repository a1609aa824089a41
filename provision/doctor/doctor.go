// Package doctor checks a machine and says how to fix what is missing: /dev/fuse, the port, disk,
// memory, clock, tools and the daemon. It changes nothing.
package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/host/packages"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/human"
)

// Level is how bad a finding is.
type Level string

// Good is fine, Note is worth knowing, Bad keeps the colony from working here.
const (
	Good Level = "ok"
	Note Level = "note"
	Bad  Level = "BAD"
)

// Finding is the result of one check.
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

// Look checks this machine and the node directory, which need not exist yet.
func Look(ctx context.Context, dir string) []Finding {
	distro := packages.Here()
	cfg, unread := config.Load(dir)
	if unread != nil {
		cfg = config.Default()
	}
	now := askDaemon(ctx, dir)
	containers := &host{root: "/", dir: dir, cfg: cfg, now: now, daemon: api.NewClient(dir)}
	all := append([]Finding{
		checkSystem(distro, fuse.OldKernel()),
		checkFUSE(distro),
		checkUser(),
		checkPort(cfg.Listen, now),
		checkDisk(dir),
		checkEncryption(dir, cfg, now),
		checkMemory(),
		checkClock(),
		checkTools(distro),
		checkDaemon(dir, now),
	}, slices.Concat(checkInodes(dir, cfg), checkLock(now, howto.InImage()), checkProc(proc.Check()), checkSettingsFile(unread), checkSettings(cfg), checkMachines(&now.status), checkMounts(&now.status), containers.check(ctx))...)
	mounts, _ := proc.Mounts() // checkProc reports a table that cannot be read
	all = append(all, checkDirectoryLocks(proc.Flocks(), mounts)...)
	if howto.InImage() {
		return forImage(all, dir)
	}
	return slices.Concat(all, checkFirewall(ctx, dir), checkThumbnails(dir, distro))
}

// checkSystem describes the system. old is a warning about its kernel, if any.
func checkSystem(d packages.Distribution, old string) Finding {
	f := Finding{Subject: "system", Level: Good, Text: fmt.Sprintf("%s, kernel %s", d.Name, cmp.Or(proc.Sysctl("kernel/osrelease"), "unknown"))}
	if old != "" {
		f.Level, f.Text, f.Mend = Note, f.Text+"; "+old, "install a newer kernel, unless this machine only stores data"
	}
	return f
}

func checkFUSE(d packages.Distribution) Finding {
	f := Finding{Subject: "mounting", Level: Good, Text: "/dev/fuse is there"}
	dev, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	switch {
	case err == nil:
		dev.Close()
		return checkRequests(f, proc.Sysctl)
	case os.IsNotExist(err):
		f.Level, f.Text, f.Mend = Bad, "there is no /dev/fuse, so nothing can be mounted (a store works without)", "modprobe fuse   (in a container: run it with --device /dev/fuse --cap-add SYS_ADMIN)"
	case os.IsPermission(err):
		f.Level, f.Text, f.Mend = Bad, "this user cannot open /dev/fuse", "run the daemon as root, or: "+d.Line("fuse3")
	default:
		f.Level, f.Text, f.Mend = Bad, "/dev/fuse: "+err.Error(), "modprobe fuse"
	}
	return f
}

// checkRequests warns about a request timeout, which a wait for a lock would trigger.
func checkRequests(f Finding, sysctl func(string) string) Finding {
	for _, name := range []string{"default_request_timeout", "max_request_timeout"} {
		if limit := sysctl("fs/fuse/" + name); limit != "" && limit != "0" {
			f.Level, f.Mend = Note, "sysctl fs.fuse."+name+"=0"
			f.Text = fmt.Sprintf("/dev/fuse is there, but the kernel ends a mount when a program has waited for a lock for %s s", limit)
		}
	}
	return f
}

func checkUser() Finding {
	if os.Geteuid() == 0 {
		return Finding{Subject: "user", Level: Good, Text: "root"}
	}
	return Finding{Subject: "user", Level: Note, Text: "not root: mounts for all users and read-ahead tuning need root", Mend: "run with sudo, or start the daemon as a service"}
}

func checkPort(listen string, now daemonNow) Finding {
	f := Finding{Subject: "port", Level: Good, Text: listen + " is free"}
	if now.err == nil {
		f.Text = listen + " is used by this node's daemon"
		if slices.ContainsFunc(now.status.Nodes, func(n api.NodeStatus) bool {
			return n.ID == now.status.Self && n.Fault == string(health.Unreachable)
		}) {
			f.Level, f.Text = Bad, f.Text+", but the other machines cannot connect to it"
			f.Mend = `open or forward the port, or use a VPN: honeyant help addresses. Behind NAT it needs --advertise nat: set advertise = "nat" in honeyant.toml and restart the daemon`
		}
		return f
	}
	ln, err := net.Listen("tcp", listen)
	if err != nil && errors.Is(now.err, config.ErrRemoved) {
		f.Level, f.Text = Note, listen+" is in use, probably by this node's daemon, which is stopping"
		return f
	}
	if err != nil && (errors.Is(now.err, config.ErrOlderColony) || errors.Is(now.err, config.ErrClone)) {
		f.Level, f.Text = Note, listen+" is in use, probably by this node's daemon, which waits"
		return f
	}
	if err != nil && now.hidden() {
		f.Level, f.Text, f.Mend = Note, listen+" is in use, probably by this node's daemon", "sudo honeyant doctor"
		return f
	}
	if err != nil {
		f.Level, f.Text, f.Mend = Bad, fmt.Sprintf("cannot listen on %s: %v", listen, err), "ss -ltnp   shows the process that uses it; or choose another port with --listen"
		return f
	}
	ln.Close()
	f.Mend = "the other machines must be able to reach it: open the port in the firewall of the machine and of the cloud"
	return f
}

// existingParent returns the nearest directory upwards that exists.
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
	f := Finding{Subject: "disk", Level: Good, Text: human.Size(int64(free)) + " free for " + dir}
	switch {
	case int64(st.Type) == 0x65735546:
		f.Level, f.Text, f.Mend = Bad, dir+" is inside a FUSE mount; a node needs a directory on a local disk", "choose another --dir"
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
	f := Finding{Subject: "memory", Level: Good, Text: human.Size(int64(total))}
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
		f.Level, f.Text, f.Mend = Note, "the clock is far off ("+f.Text+"); buckets will refuse requests, and file times will look odd", "timedatectl set-ntp true"
	case err == nil && state == timeError:
		f.Level, f.Text, f.Mend = Note, f.Text+", not synchronised; file times may look odd, and buckets refuse a clock that is far off", "timedatectl set-ntp true"
	}
	return f
}

// daemonNow is the daemon's status, or the error from asking for it.
type daemonNow struct {
	status api.Status
	err    error
}

// hidden reports whether this user lacks permission to ask the daemon.
func (d *daemonNow) hidden() bool { return errors.Is(d.err, honeyant.Permission) }

func askDaemon(ctx context.Context, dir string) (now daemonNow) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	now.err = api.StatusMethod.Query(ctx, api.NewClient(dir).Call, &now.status)
	return now
}

func checkDaemon(dir string, now daemonNow) Finding {
	if now.hidden() {
		return Finding{Subject: "colony", Level: Note, Text: honeyant.Plain(now.err), Mend: "sudo honeyant doctor"}
	}
	if _, err := os.Stat(filepath.Join(dir, "identity", "node.crt")); err != nil { // a failed join leaves only the key
		return Finding{Subject: "colony", Level: Note, Text: "this machine is in no colony yet", Mend: "honeyant init, or honeyant join ..."}
	}
	s := &now.status
	if now.err != nil && config.AwaitedKey(dir) != nil {
		return Finding{Subject: "colony", Level: Bad, Text: "the daemon cannot start without its key; the service retries until that is there"}
	}
	if errors.Is(now.err, config.ErrClone) || errors.Is(now.err, config.ErrOlderColony) {
		return Finding{Subject: "colony", Level: Bad, Text: honeyant.Plain(now.err)}
	}
	if errors.Is(now.err, config.ErrRemoved) {
		return Finding{Subject: "colony", Level: Bad, Text: config.ErrRemoved.Error()}
	}
	if now.err != nil {
		return Finding{Subject: "colony", Level: Bad, Text: now.err.Error(), Mend: howto.Start() + "   (" + howto.Log(howto.Here) + " says why it stopped)"}
	}
	f := Finding{Subject: "colony", Level: Good, Text: s.Headline}
	if s.Health != "ok" || s.Losses > 0 || s.HasDamage() {
		f.Level, f.Mend = Note, "honeyant status"
	}
	if slices.ContainsFunc(s.Findings, func(one api.Finding) bool { return one.Effect == "stopped" || one.Effect == "unreadable" }) {
		f.Level = Bad
	}
	return f
}

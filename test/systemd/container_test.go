package systemd_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/test/internal/engine"
)

// container is a machine whose first process is systemd. It sees this one's files; what it changes
// goes away with it.
type container struct {
	t      *testing.T
	root   string
	what   []string // arguments of systemd-nspawn
	log    string
	group  string // how the names of its control groups begin
	nspawn int    // its process
	init   int    // systemd's number here
	halt   func() // shuts it down in order

	controllers []string // of cgroup v1, in which it has a group of its own

	stopsFirst time.Duration // the time for the units that stop before the daemon
}

// booted counts the containers of this process: each has a name of its own.
var booted atomic.Int32

// needs are the programs without which nothing can be tested.
var needs = []string{"systemd-nspawn", "nsenter", "systemctl", "curl", "mount", "umount"}

// These bound a boot and a shutdown.
const (
	bootDeadline = 3 * time.Minute
	haltDeadline = 80 * time.Second
)

// needContainers skips the test unless make suite NAME=systemd runs it, and then fails if it cannot
// run.
func needContainers(t *testing.T) {
	t.Helper()
	if os.Getenv("HONEYANT_SYSTEMD") == "" {
		t.Skip("boots systemd in a container: run make suite NAME=systemd")
	}
	if os.Geteuid() != 0 {
		t.Fatal("needs root")
	}
	for _, tool := range needs {
		if _, err := exec.LookPath(tool); err != nil {
			t.Fatalf("needs %s (apt-get install systemd-container curl)", tool)
		}
	}
}

// boot starts systemd with the binaries and units where make install puts them, and no network.
func boot(t *testing.T) *container {
	t.Helper()
	return bootIn(t, "/", []string{"--private-network", "--boot"}, func(root string) { run(t, "make", "-C", filepath.Join("..", ".."), "install", "DESTDIR="+root) })
}

// bootIn starts a container on a copy of lower that prepare has changed. what names its network,
// and either --boot for systemd or a command that starts an SSH server.
func bootIn(t *testing.T, lower string, what []string, prepare func(root string)) *container {
	t.Helper()
	needContainers(t)
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	for _, name := range []string{"upper", "work", "root"} {
		check(t, os.MkdirAll(at(name), 0o755))
	}
	run(t, "mount", "-t", "tmpfs", "honeyant-systemd", at("upper")) // the temporary directory may be on an overlay itself
	t.Cleanup(func() { run(t, "umount", at("upper")) })
	check(t, os.MkdirAll(at("upper/up"), 0o755))
	check(t, os.MkdirAll(at("upper/work"), 0o755))
	run(t, "mount", "-t", "overlay", "honeyant-systemd", "-o", fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", lower, at("upper/up"), at("upper/work")), at("root"))
	t.Cleanup(func() { run(t, "umount", at("root")) })
	for _, file := range dist.Files("systemd", dist.Program) { // this machine may have them
		check(t, os.RemoveAll(at("root"+file.Path)))
	}
	// sshd runs this before every command. A lock of pyenv in it can cost each one a minute.
	check(t, os.RemoveAll(at("root/root/.bashrc")))
	prepare(at("root"))
	// What else this machine starts would be in the way, with its ports for example.
	for _, wants := range []string{"multi-user", "sockets", "timers", "remote-fs"} {
		check(t, os.RemoveAll(at("root/etc/systemd/system/"+wants+".target.wants")))
	}

	c := &container{t: t, root: at("root"), what: what, log: at("log"), group: engine.Group(t), halt: func() {}}
	t.Cleanup(func() {
		c.halt()
		if text, err := os.ReadFile(c.log); err == nil && t.Failed() {
			t.Logf("it said: %s", text)
		}
	})
	c.start()
	return c
}

// reboot shuts the machine down in order and starts it again.
func (c *container) reboot() {
	c.t.Helper()
	c.halt()
	c.start()
}

// kill ends the machine without a shutdown.
func (c *container) kill() {
	c.t.Helper()
	check(c.t, syscall.Kill(c.init, syscall.SIGKILL))
	c.halt()
}

func (c *container) start() {
	c.t.Helper()
	c.launch()
	c.awaitBoot()
}

func (c *container) launch() {
	c.t.Helper()
	log, err := os.OpenFile(c.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	check(c.t, err)
	defer log.Close()
	number := strconv.Itoa(int(booted.Add(1)))
	cmd := commandInGroups(c.t, c.group+"-"+number, c.controllers, append([]string{"systemd-nspawn", "--directory=" + c.root, "--register=no", "--keep-unit", "--settings=no",
		"--machine=honeyant-" + strconv.Itoa(os.Getpid()) + "-" + number, "--console=pipe", "--bind=/dev/fuse", "--property=DeviceAllow=/dev/fuse rw",
		"--system-call-filter=fanotify_init fanotify_mark"}, c.what...)...)
	cmd.Stdout, cmd.Stderr = log, log
	check(c.t, cmd.Start())
	c.halt = sync.OnceFunc(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		deadline := haltDeadline + c.stopsFirst
		end := time.AfterFunc(deadline, func() { syscall.Kill(cmp.Or(c.init, cmd.Process.Pid), syscall.SIGKILL) })
		if err := cmd.Wait(); !end.Stop() {
			c.t.Errorf("the machine did not shut down within %s: %v", deadline, err)
		}
	})
	c.nspawn = cmd.Process.Pid
}

func (c *container) awaitBoot() {
	c.t.Helper()
	c.until(bootDeadline, "systemd to be up", func() bool {
		// The first child only prepares the second, which is systemd.
		raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", c.nspawn, c.nspawn))
		if c.init, _ = strconv.Atoi(string(bytes.TrimSpace(raw))); c.init == 0 {
			return false
		}
		own, _ := os.Readlink("/proc/self/ns/pid")
		if its, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", c.init)); err != nil || its == own {
			return false // still the first child: commands would run on this machine
		}
		if !slices.Contains(c.what, "--boot") {
			_, err := c.try("pidof", "sshd", "dropbear")
			return err == nil
		}
		out, _ := c.try("systemctl", "is-system-running")
		return strings.HasPrefix(out, "running") || strings.HasPrefix(out, "degraded") // of this machine's own units some need more
	})
}

// part is a subtest in a container that others use too, since it takes some seconds to boot.
type part struct {
	name string
	run  func(*container)
}

func (c *container) parts(all ...part) {
	whole := c.t
	defer func() { c.t = whole }()
	for _, p := range all {
		whole.Run(p.name, func(t *testing.T) {
			c.t = t
			p.run(c)
		})
	}
}

// try runs a command in the container; out is what it said.
func (c *container) try(args ...string) (out string, err error) {
	return c.tryFor(3*time.Minute, args...)
}

func (c *container) tryFor(limit time.Duration, args ...string) (out string, err error) {
	ctx, stop := context.WithTimeout(context.Background(), limit)
	defer stop()
	raw, err := c.command(ctx, args...).CombinedOutput()
	return string(raw), err
}

func (c *container) command(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "nsenter", append([]string{"-t", strconv.Itoa(c.init), "-m", "-u", "-i", "-n", "-p", "--"}, args...)...)
}

// do runs a command that must succeed.
func (c *container) do(args ...string) string {
	c.t.Helper()
	out, err := c.try(args...)
	if err != nil {
		c.t.Fatalf("%s: %v: %s\n%s", strings.Join(args, " "), err, out, c.journal())
	}
	return out
}

func (c *container) journal() string {
	out, _ := c.try("journalctl", "--no-pager", "-n", "60", "-u", "honeyant*")
	return out
}

// read returns a file of the container's own disk, or "".
func (c *container) read(path string) string {
	raw, _ := os.ReadFile(filepath.Join(c.root, path))
	return string(raw)
}

// property is what systemd knows of a unit.
func (c *container) property(unit, name string) string {
	c.t.Helper()
	return strings.TrimSpace(c.do("systemctl", "show", "--value", "-p", name, unit))
}

// write makes a file in the container.
func (c *container) write(path, text string) {
	c.t.Helper()
	cmd := exec.Command("nsenter", "-t", strconv.Itoa(c.init), "-m", "--", "sh", "-c", `mkdir -p "$(dirname "$1")" && cat >"$1"`, "sh", path)
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		c.t.Fatalf("writing %s: %v: %s", path, err, out)
	}
}

// get asks the gateway of the container.
func (c *container) get() string {
	out, err := c.try("curl", "-sS", "--max-time", "20", "http://127.0.0.1/")
	if err != nil {
		return "error: " + out
	}
	return out
}

func (c *container) until(limit time.Duration, what string, ready func() bool) time.Duration {
	c.t.Helper()
	began := time.Now()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !ready() {
		if time.Since(began) > limit {
			c.t.Fatalf("waited %s in vain for %s", limit, what)
		}
		<-tick.C
	}
	return time.Since(began)
}

func run(t *testing.T, name string, args ...string) {
	t.Helper()
	var said bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Stdout, cmd.Stderr = io.MultiWriter(&said), &said
	if err := cmd.Run(); err != nil {
		t.Errorf("%s %s: %v: %s", name, strings.Join(args, " "), err, said.String())
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

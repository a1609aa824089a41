//go:build linux

// Package isolationtest checks as whom, and with which /tmp, an application's real processes run.
// It plays a machine in a mount namespace, so the test's own machine gets no account and no slice.
package isolationtest

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// The played machine has one application.
const (
	App     = "shop"
	User    = 70001
	Mount   = "/mnt/colony"
	NodeDir = "/mnt/node"
)

// Probe is a line for the shell that records how it runs. Seen returns that record.
// It lies in a scratch place, since data on a local disk would tie a service to its machine.
const Probe = `echo user=$(id -u) groups=$(id -G) score=$(cat /proc/self/oom_score_adj) tmp=$(cat /tmp/whose 2>/dev/null || echo own) ` +
	`token=$TOKEN >/mnt/.cache/next && mv /mnt/.cache/next /mnt/.cache/seen`

// Isolated is what Probe sees as a process of the application.
const Isolated = "user=70001 groups=70001 score=300 tmp=own token=secret"

const (
	playVariable = "HONEYANT_TEST_PLAYS_MACHINE"
	patience     = 2 * time.Minute
)

// OnMachine runs the calling test again on the played machine, and reports true only there.
func OnMachine(t *testing.T) bool {
	t.Helper()
	if os.Getenv(playVariable) != "" {
		must(t, prepare())
		return true
	}
	cmd := exec.CommandContext(t.Context(), proc.Self.Program(), "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), playVariable+"=1", "TMPDIR=/mnt", "GOTMPDIR=")
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	if errors.Is(err, syscall.EPERM) {
		t.Skip("it needs root, and a mount namespace")
	}
	if err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
	return false
}

func prepare() error {
	for _, dir := range []string{"/mnt", "/run", "/tmp", "/var/tmp"} {
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=1777"); err != nil {
			return err
		}
	}
	name := spec.OwnUserName(User)
	return errors.Join(
		cover("/etc/passwd", fmt.Sprintf("root:x:0:0::/root:/bin/sh\n%s:x:%d:%[2]d::/nonexistent:/bin/false\n", name, User)),
		cover("/etc/group", fmt.Sprintf("root:x:0:\n%s:x:%d:\n", name, User)),
		syscall.Setgroups([]int{0}), // so that a process which keeps root's groups shows it
		os.WriteFile(proc.Self.KillScore(), []byte("100"), 0),
		os.WriteFile("/tmp/whose", []byte("machine's"), 0o644),
		os.MkdirAll(NodeDir+"/run", 0o755), spec.AllowedRoles{Services: true}.Save(NodeDir),
		os.Mkdir("/mnt/.cache", 0o777), os.Chmod("/mnt/.cache", 0o777), JoinSlice())
}

// cover gives a file another text, in this namespace.
func cover(file, text string) error {
	own := fmt.Sprint("/mnt/", strings.ReplaceAll(file, "/", "-"))
	return errors.Join(os.WriteFile(own, []byte(text), 0o644), syscall.Mount(own, file, "", syscall.MS_BIND, ""))
}

// JoinSlice makes this process believe that systemd has started it in the application's slice. It
// is for the played machine only.
func JoinSlice() error {
	if _, err := os.Stat("/mnt/.cache"); err != nil {
		return err
	}
	return cover(fmt.Sprintf("/proc/%d/cgroup", os.Getpid()), "0::/colony.slice/"+isolation.Slice(User)+"/test.service\n")
}

// RunEnvelope is for TestMain. If the process was started as isolation.Sandbox.Line, it becomes the
// command or fails. Otherwise it does nothing.
func RunEnvelope() error {
	if len(os.Args) < 5 || os.Args[1] != isolation.Argument {
		return nil
	}
	id, err := strconv.ParseUint(os.Args[3], 10, 32)
	if err := errors.Join(err, JoinSlice()); err != nil {
		return err
	}
	return isolation.Exec(uint32(id), os.Args[4:])
}

// Deploy returns a colony in which the application is live and installed. Its migration is Probe.
func Deploy(t *testing.T, kind spec.AppKind) (registry.Client, spec.Release) {
	t.Helper()
	colony, dir := registrytest.New(), spec.AppDir(App)
	r := spec.ReleaseRecord{App: App, Number: 1, Files: strings.Repeat("a", 64), Env: map[string]string{"TOKEN": "secret"}}
	r.Spec.Kind, r.Spec.Migration.Line = kind, Probe
	put := func(key string, value any) {
		text, err := json.Marshal(value)
		must(t, errors.Join(err, colony.Put(t.Context(), key, text)))
	}
	put(spec.AppKey(App), spec.App{Name: App, UID: User, Last: 1, Worked: 1})
	put(spec.ReleaseKey(App, 1), r)
	site := spec.Site{Name: "shop.example.org", Release: r.Named()}
	switch kind {
	case spec.CommandApp:
		service := spec.Service{Path: dir, Command: []string{"sh", "-c", Probe}, Release: r.Named()}
		service.SetOwnUser(User)
		put(spec.ServiceKey(dir), service)
	case spec.PHPApp:
		site.PHP, site.Home, site.UID = dir, dir, User
		put(site.Key(), site)
	default:
		site.Root = dir
		put(site.Key(), site)
	}
	must(t, errors.Join(os.MkdirAll(Mount+dir, 0o755), os.MkdirAll(Mount+spec.StoreDir(App), 0o700), os.Chown(Mount+dir, User, User),
		os.WriteFile(Mount+dir+"/"+release.StateFile, []byte(r.Files+"\n"), 0o644)))
	return colony, r.Named()
}

// Seen waits for Probe, and takes what it has recorded.
func Seen(t *testing.T) string {
	t.Helper()
	for began := time.Now(); time.Since(began) < patience; time.Sleep(5 * time.Millisecond) {
		if text, err := os.ReadFile("/mnt/.cache/seen"); err == nil {
			must(t, os.Remove("/mnt/.cache/seen"))
			return strings.TrimSpace(string(text))
		}
	}
	t.Fatal("the process has not run")
	return ""
}

// FakeSystemd puts a systemd-run into $PATH that runs the command of a scope as it is told, and no
// other. The function returns the flags of its last call.
func FakeSystemd(t *testing.T) (flags func() []string) {
	t.Helper()
	const script = `#!/bin/sh
: >/mnt/flags
while [ "$1" != -- ]; do
  echo "$1" >>/mnt/flags
  case $1 in --scope) scope=yes ;; --uid=*) as="$as --reuid=${1#*=}" ;; --gid=*) as="$as --regid=${1#*=} --keep-groups" ;; esac
  shift
done
[ -z "$scope" ] || exec setpriv $as "$@"
`
	must(t, errors.Join(os.MkdirAll("/mnt/bin", 0o755), os.WriteFile("/mnt/bin/systemd-run", []byte(script), 0o755),
		os.WriteFile("/mnt/bin/systemctl", []byte("#!/bin/sh\nexit 3\n"), 0o755)))
	t.Setenv("PATH", "/mnt/bin:"+os.Getenv("PATH"))
	return func() []string {
		text, err := os.ReadFile("/mnt/flags")
		must(t, err)
		return strings.Split(strings.TrimSpace(string(text)), "\n")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

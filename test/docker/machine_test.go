package docker_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/engine"
)

// limit bounds each command and each wait. It measures nothing: the host may be busy.
const limit = 2 * time.Minute

// box hides from a machine all that an engine would change on the host.
const box = `hostname "$0"
mount -t tmpfs run /run
for dir in /etc /opt; do
  mkdir -p /run/upper$dir /run/work$dir
  [ ! -d $dir ] || mount -t overlay box -o lowerdir=$dir,upperdir=/run/upper$dir,workdir=/run/work$dir $dir
done
[ ! -d /etc/docker ] || mount -t tmpfs settings /etc/docker
[ ! -d /lib/modules ] || mount -t tmpfs modules /lib/modules
for dir in fs kernel vm; do mount -o bind,ro /proc/sys/$dir /proc/sys/$dir; done
mount --make-rshared /
touch /run/boxed
exec sleep infinity`

// machine has its own network, /run and /etc, and a Docker engine.
type machine struct {
	*localcluster.Machine
	keeper int      // keeps its namespaces
	enter  []string // runs a program in them
	group  string
	engine *localcluster.Process
}

func newMachine(base *localcluster.Machine, root, group string) *machine {
	m := &machine{Machine: base, group: group + "-" + base.Name}
	m.keeper = m.Spawn(m.Command(context.Background(), "unshare", "--mount", "--uts", "--propagation=private", "sh", "-ec", box, m.Name), m.Log).Pid()
	m.Colony.Until(limit, "the namespaces of "+m.Name, func() bool { return m.has("/run/boxed") })
	path := fmt.Sprintf("PATH=/run/bin:%s/usr/sbin:%[1]s/usr/bin:/usr/sbin:/usr/bin:/sbin:/bin", root)
	// An empty environment names no other engine, and lets the daemon offer its driver. "container"
	// keeps the engine from loading an AppArmor profile.
	m.enter = []string{"nsenter", "--target", fmt.Sprint(m.keeper), "--mount", "--uts", "env", "-i", path, "HOME=/run", "container=test"}
	m.Enter = m.enter
	return m
}

// has reports whether a file of the machine exists.
func (m *machine) has(path string) bool {
	_, err := os.Lstat(fmt.Sprint("/proc/", m.keeper, "/root", path))
	return err == nil
}

func (m *machine) command(ctx context.Context, args ...string) *exec.Cmd {
	return m.Command(ctx, m.enter[0], slices.Concat(m.enter[1:], args)...)
}

func (m *machine) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	out, err := m.command(ctx, args...).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (m *machine) do(args ...string) string {
	m.Colony.T.Helper()
	out, err := m.try(args...)
	if err != nil {
		m.Colony.T.Fatalf("%s on %s: %v: %s", strings.Join(args, " "), m.Name, err, out)
	}
	return out
}

// docker runs a command that must succeed. Each script is one more argument.
func (m *machine) docker(words string, script ...string) string {
	m.Colony.T.Helper()
	return m.do(dockerLine(words, script)...)
}

// refuses runs a command that must fail with these words.
func (m *machine) refuses(want, words string, script ...string) {
	m.Colony.T.Helper()
	if out, err := m.try(dockerLine(words, script)...); err == nil || !strings.Contains(out, want) {
		m.Colony.T.Errorf("docker %s %q on %s: %v: %s; want an error with %q", words, script, m.Name, err, out, want)
	}
}

func dockerLine(words string, script []string) []string {
	if rest, ok := strings.CutPrefix(words, "run "); ok {
		words = "run --network host " + rest + " box sh -c"
	}
	return slices.Concat([]string{"docker"}, strings.Fields(words), script)
}

// composePlugin is the program behind `docker compose`, which Debian lacks.
var composePlugin = os.Getenv("HONEYANT_TEST_COMPOSE")

func (m *machine) addComposePlugin() {
	m.do("sh", "-ec", `test -x "$0"; mkdir -p ~/.docker/cli-plugins; ln -s "$0" ~/.docker/cli-plugins/docker-compose`, composePlugin)
}

func (m *machine) engineLog() string { return filepath.Join(m.Colony.Dir, m.Name+"-docker.log") }

func (m *machine) launchEngine() {
	line := slices.Concat([]string{"dockerd", "--insecure-registry=203.0.113.0/24", "--data-root=" + filepath.Join(m.Colony.Dir, m.Name+"-docker")}, engine.Flags(m.group))
	m.engine = m.Spawn(m.command(context.Background(), line...), m.engineLog())
}

func (m *machine) awaitEngine() {
	m.Colony.T.Helper()
	m.Colony.Until(limit, "the engine of "+m.Name, func() bool {
		if m.engine.Exited(0) {
			m.Colony.T.Fatalf("the engine of %s has ended", m.Name)
		}
		_, err := m.try("docker", "version")
		return err == nil
	})
}

func (m *machine) stopEngine() {
	m.Colony.T.Helper()
	if m.engine.Signal(syscall.SIGTERM); !m.engine.Exited(limit) {
		m.Colony.T.Fatalf("the engine of %s does not stop", m.Name)
	}
}

// killEngineAnd kills the engine, and then one of its containers.
func (m *machine) killEngineAnd(container string) {
	m.Colony.T.Helper()
	pid, err := strconv.Atoi(m.docker("inspect -f {{.State.Pid}} " + container))
	m.Colony.Must(err)
	if m.engine.Signal(syscall.SIGKILL); pid <= 0 || !m.engine.Exited(limit) {
		m.Colony.T.Fatalf("the container has PID %d, or the engine lives on", pid)
	}
	m.Colony.Must(syscall.Kill(pid, syscall.SIGKILL))
}

// hasSeen reports whether the daemon has found a volume among the kernel's mounts.
func (m *machine) hasSeen(volume string) bool {
	notes, _ := os.ReadFile(filepath.Join(m.Dir, "docker.json"))
	return regexp.MustCompile(`"` + volume + `":\{[^}]*"seen":true`).Match(notes)
}

func (m *machine) volume(name string) string { return filepath.Join(m.Mount, "volumes", name) }

// read returns a file of a volume, or "".
func (m *machine) read(file string) string {
	if out, err := m.try("cat", m.volume(file)); err == nil {
		return out
	}
	return ""
}

// await waits until a file of a volume contains the text.
func (m *machine) await(file, text string) {
	m.Colony.T.Helper()
	m.Colony.Until(limit, fmt.Sprintf("%q in %s", text, file), func() bool { return strings.Contains(m.read(file), text) })
}

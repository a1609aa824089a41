package applications_test

// The machines: three of a colony, and a plain one for Apache and the visitor. Each has a network
// namespace without a route to the outside, so no application can call home.

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	members = 3
	webUser = "www-data"
	// printLogs prints the end of each server's log in the directory $0.
	printLogs = `for log in "$0"/*.log.*; do echo "$log:"; grep -v '"level":"info"' "$log" | tail; done`
)

type world struct {
	*localcluster.Colony
	t       *testing.T // of the current application
	members []*localcluster.Machine
	plain   *localcluster.Machine
}

func newWorld(t *testing.T) *world {
	c := localcluster.Start(t, localcluster.Options{
		Machines: members, Clients: 1, Later: 1, Namespaces: true, MountFlags: []string{"--once"},
	})
	w := &world{Colony: c, t: t, members: c.Machines[:members], plain: c.Machines[members]}
	for _, m := range c.Machines {
		w.startFPM(m)
	}
	for _, m := range w.members {
		w.startGateway(m)
	}
	return w
}

// enter makes t the test that fails, and that ends what is started from now on.
func (w *world) enter(t *testing.T) {
	w.t = t
	w.T = t
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		ends, _ := exec.Command("sh", "-c", printLogs, w.Dir).Output()
		t.Logf("%s", ends)
	})
}

func (w *world) startGateway(m *localcluster.Machine) {
	w.honeyant(m, "node", "allow", "sites")
	home := m.Dir + "/gateway"
	program := filepath.Join(filepath.Dir(m.Program), "honeyant-gateway")
	cmd := m.Command(context.Background(), program, "run", "--config", home+"/Caddyfile", "--colony", m.Dir, "--control", home)
	cmd.Env = append(os.Environ(), "XDG_DATA_HOME="+home, "XDG_CONFIG_HOME="+home, phpfpm.Variable+"="+fpmAddress)
	m.Spawn(cmd, m.Log+".gateway")
}

// start runs a server until the current test ends.
func (w *world) start(m *localcluster.Machine, name string, line ...string) *localcluster.Process {
	t := w.t
	p := m.Spawn(m.Command(context.Background(), line[0], line[1:]...), m.Log+"."+name)
	t.Cleanup(func() {
		p.Signal(syscall.SIGTERM)
		if !p.Exited(stateLimit) {
			t.Errorf("%s on %s does not end", name, m.Name)
		}
	})
	return p
}

// awaitPort waits until a server on the machine accepts connections.
func (w *world) awaitPort(m *localcluster.Machine, network, address string) {
	w.t.Helper()
	w.Until(stateLimit, address+" on "+m.Name, func() bool {
		conn, err := localcluster.Dialer{From: m}.DialContext(w.t.Context(), network, address)
		if err != nil {
			return false
		}
		conn.Close()
		return true
	})
}

// shell runs a script in dir, and returns what it has printed.
func (w *world) shell(m *localcluster.Machine, dir, script string) string {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), commandLimit)
	defer cancel()
	out, err := m.Command(ctx, "bash", "-eo", "pipefail", "-c", `cd "$0"; `+script, dir).CombinedOutput()
	if err != nil {
		w.t.Fatalf("on %s: %s: %v\n%s", m.Name, script, err, out)
	}
	return string(out)
}

// honeyant runs a command that must succeed. --dir comes first, since a service's line ends in its
// own arguments.
func (w *world) honeyant(m *localcluster.Machine, args ...string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), commandLimit)
	defer cancel()
	out, err := m.Command(ctx, m.Program, append([]string{"--dir", m.Dir}, args...)...).CombinedOutput()
	w.t.Logf("$ honeyant %s\n%s", strings.Join(args, " "), out)
	w.Must(err)
}

// addSite returns when each gateway has the site's certificate.
func (w *world) addSite(colony *side, flags ...string) {
	w.t.Helper()
	add := []string{"site", "add", colony.host, "--internal", "--deadline", answerLimit.String(), "--trial", "0"}
	w.honeyant(w.members[0], append(add, flags...)...)
	for _, m := range w.members {
		w.Until(stateLimit, "the site on "+m.Name, func() bool { return colony.shakesHands(m) })
	}
}

func addressOf(m *localcluster.Machine) string {
	host, _, _ := net.SplitHostPort(m.Address) // localcluster has joined them
	return host
}

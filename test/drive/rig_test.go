// The pages' own tests have one server and no colony, so they cannot show that a feature works
// through every gateway. Here the drive's name has the addresses of two machines, and the browsers
// run on a third network, from which nothing else can be reached.

package drive

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/browser"
)

const (
	name = "files.example.org"
	site = "https://" + name
	// neighbour is a static site on the same gateways.
	neighbour = "www.example.org"
	// stepLimit bounds a wait for a state; it measures nothing.
	stepLimit = 5 * time.Minute
)

// rig is a colony of three with a drive, whose administrator is Anna.
type rig struct {
	*localcluster.Colony
	t        *testing.T
	gateways []*localcluster.Machine
	keeper   *localcluster.Machine // has no gateway, and never fails
	home     *localcluster.Machine // only the network of the browsers
	files    string                // the drive's directory on the keeper
	password string                // Anna's
}

func newRig(t *testing.T) *rig {
	if os.Getenv(localcluster.ProgramEnv) == "" || testing.Short() {
		t.Skip("starts a colony and browsers: make suite NAME=drive")
	}
	c := localcluster.Start(t, localcluster.Options{Machines: 4, Later: 1, Namespaces: true})
	r := &rig{Colony: c, t: t, keeper: c.Machines[0], gateways: c.Machines[1:3], home: c.Machines[3]}
	r.files = r.keeper.Mount + "/files"
	for _, m := range r.gateways {
		m.OK("node", "allow", "sites")
		r.startGateway(m)
	}
	t.Cleanup(func() {
		if t.Failed() {
			for _, m := range r.gateways {
				text, _ := os.ReadFile(m.Log + ".gateway")
				t.Logf("the gateway of %s has said last:\n%s", m.Name, text[max(0, len(text)-8000):])
			}
		}
	})
	said := r.keeper.OK("site", "add", name, "--internal", "--dav", r.files, "--admin", "anna").Out
	r.password = r.find(`password of anna is\s+(\S+)`, said)
	r.awaitGateways()
	return r
}

func (r *rig) startGateway(m *localcluster.Machine) {
	dir := m.Dir + "/gateway"
	cmd := m.Command(r.t.Context(), m.Program+"-gateway", "run", "--config", dir+"/Caddyfile", "--colony", m.Dir, "--control", dir)
	cmd.Env = append(os.Environ(), "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	m.Spawn(cmd, m.Log+".gateway")
}

func (r *rig) awaitGateways() {
	r.t.Helper()
	for _, m := range r.gateways {
		r.Until(stepLimit, "the drive on "+m.Name, func() bool {
			status, _ := r.curl(m, "-u", "anna:"+r.password, site)
			return status == "200"
		})
	}
}

// logs returns all that the daemons and gateways have logged.
func (r *rig) logs() (all string) {
	files := []string{r.keeper.Log}
	for _, m := range r.gateways {
		files = append(files, m.Log, m.Log+".gateway")
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		r.Must(err)
		all += string(text)
	}
	return all
}

func address(m *localcluster.Machine) string {
	host, _, _ := net.SplitHostPort(m.Address)
	return host
}

// curl asks one gateway from the browsers' network.
func (r *rig) curl(m *localcluster.Machine, args ...string) (status, body string) {
	args = append(args, "-sk", "--noproxy", "*", "-m", "60", "--resolve", name+":443:"+address(m), "-w", "%{http_code}")
	out, _ := r.home.Command(r.t.Context(), "curl", args...).Output() // a failure has the status 000
	end := max(0, len(out)-3)
	return string(out[end:]), string(out[:end])
}

// everyGateway waits until each gateway answers with a status, and with a body that has want.
func (r *rig) everyGateway(status, want string, args ...string) {
	r.t.Helper()
	for _, m := range r.gateways {
		r.Until(time.Minute, fmt.Sprintf("%s with %q for %q on %s", status, want, args, m.Name), func() bool {
			got, body := r.curl(m, args...)
			return got == status && strings.Contains(body, want)
		})
	}
}

// publish gives the sites' names the addresses of these machines.
func (r *rig) publish(machines ...*localcluster.Machine) {
	hosts := "127.0.0.1 localhost\n"
	for _, m := range machines {
		hosts += address(m) + " " + name + " " + neighbour + "\n"
	}
	r.Must(os.WriteFile(r.Dir+"/hosts", []byte(hosts), 0o644))
}

func (r *rig) browse(d browser.Device) *browser.Tab {
	r.publish(r.gateways...)
	return d.Start(r.t, browser.Network{Hosts: r.Dir + "/hosts", Command: r.home.Command, Dial: localcluster.Dialer{From: r.home}.DialContext})
}

// write stores a file of the drive through a mount.
func (r *rig) write(path string, content []byte) {
	r.t.Helper()
	path = filepath.Join(r.files, path)
	r.Must(os.MkdirAll(filepath.Dir(path), 0o755))
	r.Must(os.WriteFile(path, content, 0o644))
	r.Must(localcluster.Run("sync", path))
}

// holds checks a file of the drive through a mount.
func (r *rig) holds(path, want string) {
	r.t.Helper()
	got, err := os.ReadFile(filepath.Join(r.files, path))
	if err != nil || string(got) != want {
		r.t.Fatalf("%s has %d bytes, %.40q, and not %d, %.40q: %v", path, len(got), got, len(want), want, err)
	}
}

func (r *rig) find(pattern, text string) string {
	r.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		r.t.Fatalf("there is no %s in:\n%s", pattern, text)
	}
	return found[1]
}

// This file boots the machines of TestSpeedOfInterfaces: a colony of three for each version, and
// one plain machine for the peers. All keep their files on this host's disk.

package systemd_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/released"
)

// benchLimit bounds one command, which may move 100,000 files.
const benchLimit = time.Hour

// benchMachine is the machine that the clients talk to.
type benchMachine struct {
	*container
	fleet   *fleet
	title   string
	address string
	top     string // the directory that it serves from
	program string // on the person's machine; a plain machine has none
	hasWeb  bool   // nginx runs
}

const makeCertificate = `mkdir /root/certs; cd /root/certs
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout private.key -out public.crt -subj /CN=plain.test`

func bootBench(t *testing.T, sets string) (plain *benchMachine, colonies []*benchMachine) {
	versions := []string{"../../bin"}
	if *benchBeside != "" {
		versions = append(versions, *benchBeside)
	}
	minio, err := exec.LookPath("minio")
	check(t, err)
	check(t, os.Chmod(sets, 0o755))
	f := newFleet(t, 1+3*len(versions))
	boot := func(flags ...string) *benchMachine {
		c := f.addSystem("/", append(flags, "--boot", "--bind-ro="+sets+":"+setsInside)...)
		c.do("systemctl", "start", "ssh")
		t.Cleanup(c.kill) // an orderly end takes long
		return &benchMachine{container: c, fleet: f, address: f.hosts[len(f.hosts)-1]}
	}
	plain = boot("--bind="+t.TempDir()+":/srv", "--bind-ro="+minio+":/usr/local/bin/minio", "--system-call-filter=name_to_handle_at open_by_handle_at")
	plain.top = "/srv"
	plain.mustType("chmod 755 /srv\n" + makeCertificate)
	for _, dir := range versions {
		var members []*benchMachine
		for range 3 {
			members = append(members, boot("--capability=CAP_NET_ADMIN,CAP_IPC_LOCK", "--bind="+t.TempDir()+":/var/lib/honeyant"))
		}
		m := members[0]
		m.top = "/srv/colony"
		m.program, err = filepath.Abs(filepath.Join(dir, "honeyant"))
		check(t, err)
		m.program = "env XDG_CONFIG_HOME=" + t.TempDir() + " " + m.program // each remembers one colony
		f.shell(m.program + " up --capacity 8GiB --memory 384MiB --allow sites,services " + strings.Join(f.hosts[len(f.hosts)-3:], " "))
		m.title = releaseOf(mustFind(t, `honeyant (\S+)`, m.do("honeyant", "--version")))
		colonies = append(colonies, m)
	}
	colonies[0].title = "Honeyant"
	return plain, colonies
}

// releaseOf names a build after its release, since the early releases have no tags.
func releaseOf(build string) string {
	for _, r := range released.All {
		if strings.Contains(build, r.Commit[:7]) {
			return r.Version
		}
	}
	return build
}

// serve runs a peer until the machine ends, and waits for its port.
func (m *benchMachine) serve(port int, command string) {
	m.mustType("systemd-run --setenv=HOME=/root " + command)
	m.awaitPort(port)
}

func (m *benchMachine) awaitPort(port int) {
	m.until(stepLimit, fmt.Sprint("port ", port), func() bool {
		conn, err := m.dial(m.t.Context(), port)
		return err == nil && conn.Close() == nil
	})
}

// dial connects from the person's machine.
func (m *benchMachine) dial(ctx context.Context, port int) (net.Conn, error) {
	return localcluster.Dialer{From: m.fleet.person}.DialContext(ctx, "tcp", fmt.Sprint(m.address, ":", port))
}

// folder makes a directory to serve.
func (m *benchMachine) folder(name string) (dir string) {
	dir = m.top + "/" + name
	m.do("mkdir", "-p", dir)
	return dir
}

// addSite returns what the command has printed.
func (m *benchMachine) addSite(flags string) string {
	return m.mustType("honeyant site add --trial 0 " + flags)
}

// here runs a script on the machine.
func (m *benchMachine) here(script string, args ...any) error {
	ctx, cancel := context.WithTimeout(m.t.Context(), benchLimit)
	defer cancel()
	return outcome(m.command(ctx, "bash", "-eo", "pipefail", "-c", fmt.Sprintf(script, args...)))
}

// fromAfar runs a script in a directory of the person's machine.
func (m *benchMachine) fromAfar(dir, script string, args ...any) error {
	ctx, cancel := context.WithTimeout(m.t.Context(), benchLimit)
	defer cancel()
	withSSH := "PATH=" + filepath.Dir(m.fleet.config) + ":" + os.Getenv("PATH") // see fleet.shell
	cmd := m.fleet.person.Command(ctx, "env", withSSH, "bash", "-eo", "pipefail", "-c", fmt.Sprintf(script, args...))
	cmd.Dir = dir
	return outcome(cmd)
}

func outcome(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %.2000s", cmd.Args[len(cmd.Args)-1], err, out)
	}
	return nil
}

// compareIn returns the work of comparing a set with its copy in a directory of the machine.
func (m *benchMachine) compareIn(dir string) func(fileSet) error {
	return func(s fileSet) error { return m.here("diff -rq %s/%s %s/%[2]s", setsInside, s.name, dir) }
}

// copyTo returns the work of putting a set durably into a directory of the machine.
func (m *benchMachine) copyTo(dir string) func(fileSet) error {
	return func(s fileSet) error {
		return m.here("cp -r %s/%s %s; find %[3]s/%[2]s -exec sync %[3]s {} +", setsInside, s.name, dir)
	}
}

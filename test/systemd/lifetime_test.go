package systemd_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/internal/lifetime"
	"github.com/honeyant/honeyant/test/internal/released"
)

// TestLifetime runs the scenario on machines with systemd, which a person looks after over ssh.
func TestLifetime(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "lifetime" {
		t.Skip("takes a colony through its life: run make suite NAME=lifetime")
	}
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	u := &units{fleet: newFleet(t, lifetime.Machines), whole: t, program: program, live: map[int]*container{}}
	_, u.recipe, _ = strings.Cut(databasePage(t, "SQLite", 3)[0], "\n") // without its apt-get
	lifetime.Run(t, u)
}

// units is the installation of doc/guides/install.md.
type units struct {
	*fleet
	whole   *testing.T // the machines outlast the steps
	program string
	recipe  string // sets the database's unit up
	live    map[int]*container
	serving atomic.Int32 // the machine that has answered last
}

const (
	databaseUnit = "db-sqlite"
	// sqlServer takes the place of the page's program, and runs any statement.
	sqlServer = `import sqlite3, sys, wsgiref.simple_server
db = sqlite3.connect("/srv/colony/sqlite/notes.db", isolation_level=None)
db.executescript("pragma journal_mode=wal; pragma synchronous=full")

def run(request, reply):
    rows = db.execute(request["wsgi.input"].read(int(request["CONTENT_LENGTH"])).decode()).fetchall()
    reply("200 OK", [])
    return ["".join("%s\n" % row for row in rows).encode()]

wsgiref.simple_server.make_server(sys.argv[1], 8080, run).serve_forever()
`
	commandDeadline = 5 * time.Minute
	// sqlDeadline ends a statement whose server has died. The scenario then tries again.
	sqlDeadline = 30 * time.Second
)

func (u *units) Begin(t *testing.T) {
	u.t = t
	for _, c := range u.live {
		c.t = t
	}
}

// members returns the addresses of all machines.
func (u *units) members() (hosts []string) {
	for m := range lifetime.Machines {
		if u.live[m] != nil {
			hosts = append(hosts, host(m))
		}
	}
	return hosts
}

// rent boots a machine with nothing but an sshd.
func (u *units) rent(machine int) {
	u.places[machine].Cut(false)
	c := u.bootAt(u.whole, machine, "/", "--boot")
	c.t = u.t
	c.do("systemctl", "start", "ssh")
	c.write("/etc/hosts", fmt.Sprintf("127.0.0.1 localhost\n%s box%d\n", host(machine), machine+1)) // or Python waits for a name server
	u.live[machine] = c
}

func (u *units) up(program string, hosts ...string) {
	u.must(program, append([]string{"up", "--capacity", "1GiB"}, hosts...)...)
}

func (u *units) Install(r lifetime.Release) {
	for m := range 3 {
		u.rent(m)
	}
	program := u.program
	if r == lifetime.Previous {
		program = released.Program(u.t, released.Previous().Commit)
	}
	u.up(program, u.members()...)
}

func (u *units) InstallForRestore() {
	u.rent(0)
	run(u.t, "install", u.program, u.live[0].root+"/usr/local/bin/honeyant")
}

func (u *units) Switch(r lifetime.Release) {
	args := append([]string{"upgrade"}, u.members()...)
	if r == lifetime.Previous {
		args = append(args, "--back")
	}
	u.must(u.program, args...)
}

func (u *units) Reboot(machines ...int) {
	var halting sync.WaitGroup
	for _, m := range machines {
		halting.Go(u.live[m].halt)
	}
	halting.Wait()
	for _, m := range machines {
		u.live[m].launch()
	}
	for _, m := range machines { // a daemon is not ready without the others
		u.live[m].awaitBoot()
		u.live[m].do("systemctl", "start", "ssh")
	}
}

func (u *units) Add(machine int) {
	members := u.members()
	u.rent(machine)
	u.up(u.program, append(members, host(machine))...)
	u.standBy(machine)
}

func (u *units) Retire(machine int) {
	u.live[machine].do("systemctl", "disable", "--now", databaseUnit)
	u.must(u.program, "down", "--yes", host(machine))
	u.live[machine].isBare()
	u.Destroy(machine)
}

func (u *units) Destroy(machines ...int) {
	for _, m := range machines {
		u.places[m].Cut(true)
	}
	for _, m := range machines {
		u.live[m].kill()
		u.live[m].t = u.whole
		delete(u.live, m)
	}
}

func (u *units) Uninstall() {
	for _, c := range u.live {
		c.do("systemctl", "disable", "--now", databaseUnit)
	}
	u.must(u.program, append([]string{"down", "--yes", "--force"}, u.members()...)...)
	for _, c := range u.live {
		c.isBare()
	}
}

func (u *units) Honeyant(machine int, stdin string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandDeadline)
	defer cancel()
	cmd := u.live[machine].command(ctx, append([]string{"env", "-i", "PATH=/usr/local/bin:/usr/bin:/bin", "HOME=/run", "AWS_EC2_METADATA_DISABLED=true", "honeyant"}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	return stdout(cmd)
}

// stdout puts the standard error of a command that fails into the error.
func stdout(cmd *exec.Cmd) (string, error) {
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(said.String()))
	}
	return string(out), err
}

func (u *units) Type(machine int, line string) (string, error) { return u.live[machine].typed(line) }

func (u *units) Serve(h http.Handler) string { return u.person.Colony.Serve(h) }

func (u *units) StartDatabase() {
	for m := range u.live {
		u.standBy(m)
	}
}

// standBy lets a machine run the database, as doc/reference/run-one.md says.
func (u *units) standBy(machine int) {
	c := u.live[machine]
	if c.read("/etc/systemd/system/"+databaseUnit+".service") == "" {
		c.mustType("ADDRESS=" + host(machine) + "\n" + u.recipe)
	}
	c.mustType(`test -e /srv/colony/sqlite/notes.py || {
		install -d -o db-sqlite -g db-sqlite -m 700 /srv/colony/sqlite
		cat >/srv/colony/sqlite/notes.py <<'END'
` + sqlServer + "END\nsync /srv/colony/sqlite/notes.py; }")
	c.do("systemctl", "enable", "--now", databaseUnit)
}

// SQL looks for the server, as the page's proxy does.
func (u *units) SQL(statement string) (string, error) {
	var failures error
	first := int(u.serving.Load())
	for i := range lifetime.Machines {
		m := (first + i) % lifetime.Machines
		out, err := stdout(u.person.Command(context.Background(), "curl", "-fsS", "--noproxy", "*", "--connect-timeout", "1",
			"--max-time", strconv.Itoa(int(sqlDeadline.Seconds())), "--data-binary", statement, "http://"+host(m)+":8080"))
		if err == nil {
			u.serving.Store(int32(m))
			return out, nil
		}
		failures = errors.Join(failures, err)
	}
	return "", failures
}

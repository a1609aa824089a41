package database

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/socket"
)

const recipePassword = "of-the-recipe"

func refused(t *testing.T, err error, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Fatalf("%v; want %q", err, want)
	}
}

func define(t *testing.T, c *Client, s spec.Service) {
	t.Helper()
	check(t, c.Registry.Update(t.Context(), spec.ServiceKey(s.Path), func([]byte) ([]byte, error) { return json.Marshal(s) }))
}

// appsAsNobody runs the test again without root, which PostgreSQL refuses.
func appsAsNobody(t *testing.T) (ran bool) {
	if os.Geteuid() != 0 {
		return false
	}
	cmd := exec.Command("/proc/self/exe", "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Dir, cmd.Env = "/", []string{"PATH=" + os.Getenv("PATH"), "USER=nobody"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS") {
		t.Errorf("%v: %s", err, out)
	}
	return true
}

// rig is a colony of plain directories, with a real server.
type rig struct {
	Client
	t         *testing.T
	server    *Server
	port      string
	snapshots string
	crash     func()
}

// newRig returns nil if the test has run as another user.
func newRig(t *testing.T, kind, client string) *rig {
	if _, err := exec.LookPath(client); err != nil {
		t.Skip("starts a real server, which must be installed")
	}
	t.Parallel()
	if appsAsNobody(t) {
		return nil
	}
	r := &rig{t: t, snapshots: t.TempDir()}
	_, r.port, _ = net.SplitHostPort(socket.FreeAddressFor(t, "127.0.0.1"))
	r.Client = Client{Registry: registrytest.New(), Mount: t.TempDir(), Say: func(text string) { t.Log(text) }}
	r.AddServer = func(_ context.Context, kind *Recipe, path string) error {
		r.server = &Server{Recipe: kind, Dir: r.Mount + path, RunDir: t.TempDir(), Verifier: kind.Verifier(recipePassword, path)}
		r.server.Port, _ = strconv.Atoi(r.port)
		check(t, os.Mkdir(r.server.Dir, 0o700))
		r.start()
		define(t, &r.Client, spec.Service{Path: path, Recipe: kind.Name, Port: r.server.Port})
		return nil
	}
	r.Send = func(ctx context.Context, s spec.Service, q Request) error {
		q.RunDir = r.server.RunDir
		return Serve(ctx, r.Mount+s.Path, q)
	}
	r.Copy = func(_ context.Context, snapshot, _, to string) error {
		return copyTree(filepath.Join(r.snapshots, snapshot), r.Mount+to)
	}
	r.ensure("first", kind)
	return r
}

func copyTree(from, to string) error {
	out, err := exec.Command("cp", "-a", from, to).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (r *rig) start() {
	ctx, cancel := context.WithTimeout(r.t.Context(), 15*time.Minute)
	line, err := r.server.Prepare(ctx, func(string) {})
	check(r.t, err)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Env = append(os.Environ(), "TMPDIR="+r.t.TempDir())
	if r.server.Name == "postgres" { // one that is killed leaves its shared memory behind
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) }
	}
	cmd.Stdout, cmd.Stderr = r.t.Output(), r.t.Output() // through a pipe, so Wait outlasts its workers
	check(r.t, cmd.Start())
	r.crash = func() {
		cancel()
		_ = cmd.Wait() // it was killed
	}
	r.t.Cleanup(r.crash)
	for tick := time.Tick(50 * time.Millisecond); !r.server.Answers("127.0.0.1:" + r.port); <-tick {
		check(r.t, ctx.Err())
	}
}

// snapshot keeps the files of a server that had no time to stop.
func (r *rig) snapshot(name string) {
	r.crash()
	check(r.t, copyTree(r.server.Dir, filepath.Join(r.snapshots, name)))
	r.start()
}

func (r *rig) ensure(app, kind string) *spec.AppDatabase {
	r.t.Helper()
	db, err := r.Ensure(r.t.Context(), app, kind)
	check(r.t, err)
	return db
}

func (r *rig) prepare(db *spec.AppDatabase, snapshot string) *Restore {
	r.t.Helper()
	restore, err := r.Prepare(r.t.Context(), db, snapshot, false)
	check(r.t, err)
	return restore
}

func (r *rig) restore(db *spec.AppDatabase, snapshot string) {
	r.t.Helper()
	restore := r.prepare(db, snapshot)
	check(r.t, restore.Switch(r.t.Context()))
	check(r.t, r.Discard(r.t.Context(), db))
}

// client connects as an application does, with the user of db.
func (r *rig) client(db *spec.AppDatabase, database string) tool {
	if r.server.Name == "postgres" {
		return tool{[]string{"psql", "-XwqAt", "-F\t", "-vON_ERROR_STOP=1", "-h127.0.0.1", "-p" + r.port, "-U" + db.Name, database},
			[]string{"PGPASSWORD=" + db.Password, "PGCLIENTENCODING=UTF8"}}
	}
	return tool{[]string{"mariadb", "--no-defaults", "-BN", "--default-character-set=utf8mb4", "-h127.0.0.1", "-P" + r.port, "-u" + db.Name, database},
		[]string{"MYSQL_PWD=" + db.Password}}
}

func (r *rig) admin(database string) tool {
	j := &job{Request: Request{RunDir: r.server.RunDir}}
	if r.server.Name == "postgres" {
		return postgresApp{j}.psql(r.server.Port, cmp.Or(database, "postgres"))
	}
	return mariaDBApp{j}.live().admin().with(cmp.Or(database, "mysql"))
}

func (r *rig) gets(client tool, sql, want string) {
	r.t.Helper()
	out, err := client.ask(r.t.Context(), sql)
	if got := strings.Join(strings.Fields(out), " "); err != nil || got != want {
		r.t.Fatalf("%.200s: %q, %v; want %q", sql, got, err, want)
	}
}

func (r *rig) own(db *spec.AppDatabase, sql, want string) {
	r.t.Helper()
	r.gets(r.client(db, db.Name), sql, want)
}

// isClean checks that no copy of a snapshot and no dump is left.
func (r *rig) isClean() {
	r.t.Helper()
	beside, _ := filepath.Glob(r.server.Dir + "?*")
	within, _ := filepath.Glob(r.server.Dir + "/app_*")
	incomplete, _ := filepath.Glob(r.Mount + "/" + fsutil.Restoring + "*")
	if len(beside)+len(within)+len(incomplete) > 0 {
		r.t.Fatalf("left: %q, %q, %q", beside, within, incomplete)
	}
}

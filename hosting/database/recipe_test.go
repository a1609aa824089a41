package database

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/socket"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fill makes files from pairs of a name and a text.
func fill(t *testing.T, dir string, pairs ...string) string {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		path := filepath.Join(dir, pairs[i])
		check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		check(t, os.WriteFile(path, []byte(pairs[i+1]), 0o755))
	}
	return dir
}

func TestOnlyAnEmptyDirectoryIsInitialised(t *testing.T) {
	const started = `{"recipe": "mariadb", "version": "10.11", "login": "x"}`
	const startedRedis = `{"recipe": "redis", "login": "x"}`
	for _, c := range []struct {
		r     *Recipe
		files []string
		holds bool
		fault string
	}{
		{r: mariaDB},
		{r: mariaDB, files: []string{"my.cnf", "", "data.new/mysql/db", "", stateFile, `{"recipe": "mariadb"}`}},
		{r: mariaDB, files: []string{"my.cnf", "", "data/mysql/db", ""}, holds: true},
		{r: mariaDB, files: []string{"ibdata1", ""}, fault: `holds "ibdata1"`},
		{r: mariaDB, files: []string{"data/ibdata1", ""}, fault: `holds "data"`},
		{r: mariaDB, files: []string{"data", ""}, fault: `holds "data"`},
		{r: mariaDB, files: []string{"my.cnf", "", stateFile, started}, fault: "has held a database"},
		{r: mariaDB, files: []string{stateFile, ""}, fault: "damaged"},
		{r: postgreSQL, files: []string{"data/mysql/db", "", stateFile, started}, fault: `of the recipe "mariadb"`},
		{r: postgreSQL, files: []string{"PG_VERSION", "15\n"}, holds: true},
		{r: postgreSQL, files: []string{"data/PG_VERSION", "../x"}, fault: "names no version"},
		{r: redis, files: []string{"redis.conf.new", ""}},
		{r: redis, files: []string{"redis.conf", redisDefaults, stateFile, startedRedis}, fault: "only its settings are left"},
		{r: redis, files: []string{"redis.conf", redisDefaults, stateFile, startedRedis, "appendonlydir/a", ""}, holds: true},
		{r: redis, files: []string{"redis.conf", redisDefaults + "appendonly no\n", stateFile, startedRedis}, holds: true},
		{r: redis, files: []string{"redis.conf", redisDefaults, stateFile, `{"recipe": "redis"}`}, holds: true},
		{r: redis, files: []string{"dump.rdb", ""}, fault: `holds "dump.rdb"`},
	} {
		holds, err := c.r.Holds(fill(t, t.TempDir(), c.files...))
		if (err != nil) != (c.fault != "") || !strings.Contains(fmt.Sprint(err), c.fault) || err == nil && holds != c.holds {
			t.Errorf("%s in %q: %t, %v", c.r.Name, c.files, holds, err)
		}
	}
	dir := t.TempDir()
	check(t, syscall.Mkfifo(filepath.Join(dir, stateFile), 0o600))
	if _, err := redis.Holds(dir); err == nil {
		t.Error("a FIFO passes for a file")
	}
}

// fakeMariaDB puts programs on the PATH that note their calls, and fail while a file says so.
func fakeMariaDB(t *testing.T) (bin string) {
	bin = fill(t, t.TempDir(),
		"mariadb-install-db", "#!/bin/sh\necho install >>${0%/*}/calls\nmkdir -p ${2#*=}/mysql\n[ ! -e ${0%/*}/fail-install ] && touch ${2#*=}/whole\n",
		"mariadbd", "#!/bin/sh\n[ $1 = --version ] && exec echo Ver 10.11.3\necho admit >>${0%/*}/calls\n[ ! -e ${0%/*}/fail-admit ]\n")
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	return bin
}

func TestAnInterruptedStartIsRepeated(t *testing.T) {
	bin, dir := fakeMariaDB(t), t.TempDir()
	for i, step := range []struct{ fail, verifier, calls string }{
		{"install", "*A", "install"}, {"admit", "*A", "install admit"}, {"", "*A", "admit"}, {"", "*A", ""}, {"admit", "*B", "admit"}, {"", "*B", "admit"},
	} {
		fill(t, bin, "calls", "", "fail-"+step.fail, "")
		_, err := (&Server{Recipe: mariaDB, Dir: dir, Verifier: step.verifier}).Prepare(t.Context(), func(string) {})
		check(t, os.Remove(filepath.Join(bin, "fail-"+step.fail)))
		calls, _ := os.ReadFile(filepath.Join(bin, "calls"))
		if got := strings.Join(strings.Fields(string(calls)), " "); got != step.calls || (err != nil) != (step.fail != "") {
			t.Fatalf("step %d: calls %q, error %v", i, got, err)
		}
		_, half := os.Stat(filepath.Join(dir, "data"))
		_, whole := os.Stat(filepath.Join(dir, "data/whole"))
		if (half == nil) != (i > 0) || (whole == nil) != (i > 0) {
			t.Fatalf("step %d: %v, %v", i, half, whole)
		}
	}
}

func TestAnotherProcessorOrVersionIsRefused(t *testing.T) {
	fakeMariaDB(t)
	for want, facts := range map[string][2]string{
		"for vax processors": {"vax", "10.11"}, "needs MariaDB 11.8, and 10.11 is installed": {runtime.GOARCH, "11.8"}, "needs MariaDB 10.6": {runtime.GOARCH, "10.6"},
	} {
		dir := fill(t, t.TempDir(), "data/mysql/db", "", stateFile, fmt.Sprintf(`{"recipe": "mariadb", "arch": %q, "version": %q}`, facts[0], facts[1]))
		if _, err := (&Server{Recipe: mariaDB, Dir: dir}).Prepare(t.Context(), func(string) {}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v; want %s", err, want)
		}
	}
	lack := (&Server{Recipe: postgreSQL, Dir: fill(t, t.TempDir(), "PG_VERSION", "99")}).Check(t.Context())
	if lack == nil || !strings.HasSuffix(lack.Do, "apt-get update; apt-get install -y postgresql-99") {
		t.Errorf("%+v", lack)
	}
}

func TestNobodyIsToldToUpgradeTheCopyOfASnapshot(t *testing.T) {
	fakeMariaDB(t)
	for name, want := range map[string]string{"db": "honeyant service upgrade", "db" + ScratchInfix + "app": "the snapshot is of MariaDB 10.6, and 10.11 is installed. To get its data"} {
		dir := fill(t, filepath.Join(t.TempDir(), name), "data/mysql/db", "", stateFile, `{"recipe": "mariadb", "version": "10.6"}`)
		_, _, err := mariaDB.Installed(t.Context(), dir)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, ScratchInfix) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyDamageCallsForARestore(t *testing.T) {
	damaged := fill(t, t.TempDir(), stateFile, "")
	for dir, restore := range map[string]bool{damaged: true, filepath.Join(damaged, "not-mounted"): false} {
		lack := (&Server{Recipe: mariaDB, Dir: dir}).Check(t.Context())
		if lack == nil || strings.HasPrefix(lack.Do, "Restore") != restore {
			t.Errorf("%s: %+v", dir, lack)
		}
	}
}

// asNobody runs the test again without root, which PostgreSQL refuses.
func asNobody(t *testing.T) (ran bool) {
	if os.Geteuid() != 0 {
		return false
	}
	cmd := exec.Command("/proc/self/exe", "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Dir, cmd.Env = "/", []string{"PATH=" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS") {
		t.Errorf("%v: %s", err, out)
	}
	return true
}

// keepsTemporaryTable stands for a running MariaDB of that user, whose file must outlast the test.
func keepsTemporaryTable(t *testing.T, uid int) {
	table, err := os.CreateTemp("/tmp", "#sql-bystander-")
	check(t, err)
	check(t, table.Chown(uid, -1))
	check(t, table.Close())
	t.Cleanup(func() { check(t, os.Remove(table.Name())) })
}

// realServer is a recipe with its package's programs.
type realServer struct {
	*Recipe
	client     func(port, password, request string) *exec.Cmd
	write, get string
	// durable is a request, and what a server answers that stores each commit.
	durable [2]string
	// strangers try to log in without the password.
	strangers func(port, sockets string) [][]string
	// edits are a file, a line for its end, and a word of the objection, if there is one.
	edits [][3]string
}

func withEnv(cmd *exec.Cmd, variable string) *exec.Cmd {
	cmd.Env = append(os.Environ(), variable)
	return cmd
}

func TestMariaDBRecipe(t *testing.T) {
	realServer{mariaDB, func(port, password, request string) *exec.Cmd {
		return exec.Command("mariadb", "--no-defaults", "-h127.0.0.1", "-P"+port, "-uapp", "--password="+password, "app", "-Ne", request)
	}, "create table t (n int); insert into t values (42)", "select n from t",
		[2]string{"select @@innodb_flush_log_at_trx_commit, @@default_storage_engine", "1 InnoDB"},
		func(port, _ string) (all [][]string) {
			for _, name := range []string{"root", "nobody", "anybody"} {
				all = append(all, []string{"mariadb", "--no-defaults", "-h127.0.0.1", "-P" + port, "-u" + name, "-e", "select 1"})
			}
			return all
		}, [][3]string{{"my.cnf", "max_conections = 5", "max_conections"}, {"my.cnf", "innodb_buffer_pool_size = lots", "lots"}, {"my.cnf", "[half", "my.cnf"},
			{"my.cnf", "log_bin = binlog\nsync_binlog = 1\nloose_later = 1", ""}}}.try(t)
}

func TestPostgreSQLRecipe(t *testing.T) {
	realServer{postgreSQL, func(port, password, request string) *exec.Cmd {
		return withEnv(exec.Command("psql", "-wh", "127.0.0.1", "-p", port, "-U", "app", "-Atc", request), "PGPASSWORD="+password)
	}, "create table t (n int); insert into t values (42)", "select n from t",
		[2]string{"select current_setting('fsync'), current_setting('synchronous_commit'), current_setting('full_page_writes')", "on|on|on"},
		func(port, sockets string) (all [][]string) {
			psql := func(more ...string) []string { return append([]string{"psql", "-wc", "select 1", "-p", port}, more...) }
			return [][]string{psql("-h", "127.0.0.1", "postgres"), psql("-h", "127.0.0.1", "-U", "app", "postgres"), psql("-h", sockets, "-U", "app")}
		}, [][3]string{{"data/postgresql.conf", "max_conections = 5", "max_conections"}, {"data/postgresql.conf", "work_mem = much", "much"},
			{"data/pg_hba.conf", "host all all all scrum", "scrum"}, {"data/postgresql.conf", "work_mem = 8MB", ""}}}.try(t)
}

func TestRedis(t *testing.T) {
	realServer{redis, func(port, password, request string) *exec.Cmd {
		return withEnv(exec.Command("redis-cli", append([]string{"-e", "-p", port}, strings.Fields(request)...)...), "REDISCLI_AUTH="+password)
	}, "set t 42", "get t", [2]string{"config get appendfsync", "appendfsync always"},
		func(port, _ string) [][]string { return [][]string{{"redis-cli", "-e", "-p", port, "ping"}} },
		[][3]string{{"redis.conf", "maxmemmory 1gb", "maxmemmory"}, {"redis.conf", "maxmemory much", "much"}, {"redis.conf", "maxmemory 1gb", ""}}}.try(t)
}

func TestRedisMayFailBeforeItsFirstWrite(t *testing.T) {
	bin := fill(t, t.TempDir(), "redis-server", "#!/bin/sh\necho v=7.0\n")
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	s := &Server{Recipe: redis, Dir: t.TempDir(), Verifier: "#a"}
	for range 2 {
		_, err := s.Prepare(t.Context(), func(string) {})
		check(t, err)
	}
	check(t, os.Remove(s.path(redisLog)))
	if _, err := s.Prepare(t.Context(), func(string) {}); err == nil {
		t.Error("it starts without its data")
	}
}

// try kills the server after a write, and starts it with another password.
func (r realServer) try(t *testing.T) {
	if r.programs("") == nil {
		t.Skip("starts a real server, which must be installed")
	}
	if asNobody(t) {
		return
	}
	_, port, _ := net.SplitHostPort(socket.FreeAddressFor(t, "127.0.0.1"))
	dir, old := t.TempDir(), ""
	keepsTemporaryTable(t, os.Geteuid())
	for _, password := range []string{"first-password", `it's "\ $econd;`} {
		s, stop := r.start(t, dir, port, password)
		for _, wrong := range []string{"", old} {
			if out, err := r.client(port, wrong, r.get).CombinedOutput(); err == nil {
				t.Errorf("the password %q gets %s", wrong, out)
			}
		}
		if old == "" {
			check(t, r.client(port, password, r.write).Run())
			r.checkSafety(t, s, port, password)
			r.checkEdits(t, s)
		}
		if out, err := r.client(port, password, r.get).CombinedOutput(); string(out) != "42\n" {
			t.Errorf("%v: %s", err, out)
		}
		if c, err := net.Dial("tcp", "127.0.0.2:"+port); err == nil {
			t.Error("it listens on more than 127.0.0.1")
			c.Close()
		}
		stop()
		if out, _ := exec.Command("grep", "-rlF", password, dir).Output(); len(out) > 0 {
			t.Errorf("the password is in %s", out)
		}
		old = password
	}
}

func (r realServer) checkSafety(t *testing.T, s *Server, port, password string) {
	out, err := r.client(port, password, r.durable[0]).Output()
	if strings.Join(strings.Fields(string(out)), " ") != r.durable[1] {
		t.Errorf("it may lose commits: %s: %s, %v", r.durable[0], out, err)
	}
	for _, line := range r.strangers(port, s.RunDir) {
		if exec.Command(line[0], line[1:]...).Run() == nil {
			t.Errorf("%q needs no password", line)
		}
	}
}

func (r realServer) checkEdits(t *testing.T, s *Server) {
	for _, e := range r.edits {
		before, err := os.ReadFile(s.path(e[0]))
		check(t, err)
		fill(t, s.Dir, e[0], string(before)+e[1]+"\n")
		p := s.checkSettings(t.Context(), uint32(os.Geteuid()))
		t.Logf("%q: %+v", e[1], p)
		if (p != nil) != (e[2] != "") || p != nil && !strings.Contains(p.Text, e[2]) {
			t.Errorf("want %q", e[2])
		}
		fill(t, s.Dir, e[0], string(before))
	}
}

func (r realServer) start(t *testing.T, dir, port, password string) (_ *Server, stop func()) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	s := &Server{Recipe: r.Recipe, Dir: dir, RunDir: t.TempDir(), Verifier: r.Verifier(password, "/db")}
	s.Port, _ = strconv.Atoi(port)
	line, err := s.Prepare(ctx, func(string) {})
	check(t, err)
	cmd := withEnv(exec.CommandContext(ctx, line[0], line[1:]...), "TMPDIR="+t.TempDir())
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output() // through a pipe, so Wait outlasts its workers
	check(t, cmd.Start())
	stop = func() {
		cancel()
		_ = cmd.Wait() // it was killed
	}
	t.Cleanup(stop)
	for tick := time.Tick(50 * time.Millisecond); !r.Answers("127.0.0.1:" + port); <-tick {
		check(t, ctx.Err())
	}
	return s, stop
}

func TestADeletedDatabaseNamesRestore(t *testing.T) {
	lack := (&Server{Recipe: mariaDB, Dir: t.TempDir() + "/db"}).Check(t.Context())
	if lack == nil || !lack.IsMissingDirectory() {
		t.Errorf("%+v", lack)
	}
}

package torture

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/test/internal/sqlshell"
)

// auditTries allows for a loss in the round that no program was told of: it fails one later fsync.
const auditTries = 3

// insert adds rows until the round ends or errors persist. statement takes an ID and a size, and
// must print nothing.
func (p *program) insert(s *sqlshell.Shell, key, statement string) {
	for errs := 0; errs < stubborn && !p.stopped(); p.rest(100 * time.Millisecond) {
		size := 500
		if p.chance.IntN(20) == 0 {
			size = 200_000 // more than a small cache, so pages reach the file before the commit
		}
		if p.do(op{Do: add, Key: key, Value: unique()}, func(o *op) error { return s.Expect(fmt.Sprintf(statement, o.Value, size), "") }) {
			errs = 0
		} else {
			errs++
			s.Ask("rollback;")
		}
	}
}

// auditRows lists the rows of a database, after its own check has passed.
func (p *program) auditRows(key string, rows func() (string, error)) {
	p.do(op{Do: list, Key: key}, func(o *op) (err error) {
		for range auditTries {
			var text string
			if text, err = rows(); err == nil {
				o.Values, err = numbers(text)
				return err
			}
			if !strings.Contains(err.Error(), "I/O error") && !strings.Contains(err.Error(), "Input/output error") {
				break
			}
		}
		return err
	})
}

const sharedSQLite = "sqlite" // a workload

const sqliteInsert = "begin immediate; insert into t values(%[1]d, %[1]d, printf('%%.*c', %[2]d, char(65 + %[1]d %% 26))); commit;"

// sqlite leaves the shared database with SQLite's defaults. A commit there ends with the removal of
// the journal, which must be durable on return. In a directory of one machine it may be bulk work,
// so the other databases sync that.
func (p *program) sqlite(key string, inherit ...*os.File) (*sqlshell.Shell, error) {
	cmd := exec.Command("sqlite3", "-batch", "-init", os.DevNull, p.path(key))
	cmd.ExtraFiles = inherit
	s := sqlshell.Start(cmd, ".print")
	settings := ".timeout 2000"
	if p.Workload != sharedSQLite {
		settings += "\npragma synchronous=extra; pragma cache_size=20;"
	}
	return s, s.Expect(settings, "")
}

func (p *program) createSQLite(key, journal string) error {
	s, err := p.sqlite(key)
	defer s.Quit()
	return errors.Join(err, s.Expect("pragma journal_mode="+journal+"; create table t(id integer primary key, twin unique, pad);", journal))
}

func prepareShared(p *program) error { return p.createSQLite(p.key("db"), "delete") }

// prepareOwn makes a database for each machine.
func prepareOwn(journal string) func(*program) error {
	return func(p *program) (err error) {
		for _, m := range p.Machines {
			err = errors.Join(err, p.createSQLite(p.key(m), journal))
		}
		return err
	}
}

func (p *program) insertSQLite(key, statement string, inherit ...*os.File) {
	var s *sqlshell.Shell
	opened := p.do(op{Do: other, Key: key}, func(*op) (err error) {
		s, err = p.sqlite(key, inherit...)
		return err
	})
	defer s.Quit()
	if opened {
		p.insert(s, key, statement)
	}
}

// insertShared uses one database from all machines, with the rollback journal.
func insertShared(p *program) { p.insertSQLite(p.key("db"), sqliteInsert) }

// insertAlone uses a database from the machine that holds its lock.
func insertAlone(p *program) {
	p.underLock(func(lock *os.File) { p.insertSQLite(p.key(p.Part), sqliteInsert, lock) })
}

// insertInBursts commits as SQLite does by default, in a directory that no other machine has seen.
// It does not sync the deletion of a journal, so a sync log carries the next ones. A crash may undo
// the last transaction. So others follow the one that counts, and a query looks for its row.
func insertInBursts(p *program) {
	dir := p.key(p.Machine, unique())
	if !p.do(op{Do: other, Key: dir}, func(*op) error {
		if err := os.Mkdir(p.path(dir), 0o755); err != nil {
			return err
		}
		return p.createSQLite(dir+"/db", "delete")
	}) {
		return
	}
	others := strings.Repeat("pragma user_version=1; pragma user_version=2;", 8)
	p.insertSQLite(dir+"/db", "pragma synchronous=full;"+sqliteInsert+others+"select 'undone' where not exists (select * from t where id = %[1]d);")
}

func auditSQLite(p *program) {
	for _, key := range p.changed() {
		p.auditRows(key, func() (string, error) {
			s, err := p.sqlite(key)
			defer s.Quit()
			if err := errors.Join(err, s.Expect("pragma integrity_check;", "ok")); err != nil {
				return "", err
			}
			return s.Ask("select iif(twin = id and trim(pad, char(65 + id % 26)) = '', id, 'damaged:' || id) from t;")
		})
	}
}

// postgresProgram finds a program where Debian puts it, or else leaves it to PATH.
func postgresProgram(name string) string {
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name); len(found) > 0 {
		return found[len(found)-1]
	}
	return name
}

// asNobody prepares a program of PostgreSQL, which refuses to run as root.
func asNobody(name string, args ...string) *exec.Cmd {
	u, err := user.Lookup("nobody")
	if err != nil {
		panic(err)
	}
	uid, _ := strconv.Atoi(u.Uid)
	cmd := exec.Command(postgresProgram(name), args...)
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}}
	return cmd
}

func preparePostgres(p *program) error {
	dir := p.path(p.key())
	if _, err := output("", "chown", "nobody", dir); err != nil {
		return err
	}
	if out, err := asNobody("initdb", "-D", dir, "--auth=trust", "--no-locale", "--data-checksums", "--wal-segsize=1").CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w: %s", err, out)
	}
	return p.withPostgres(func(s *sqlshell.Shell) error {
		return s.Expect("create extension amcheck; create table t(id bigint primary key, pad text); alter table t alter pad set storage external;", "")
	})
}

// withPostgres runs the server while use runs. The test sees to it that no other server does. Half
// of the stops leave a recovery to the next machine.
func (p *program) withPostgres(use func(*sqlshell.Shell) error) error {
	dir := p.path(p.key())
	if p.steps == 0 {
		os.Remove(dir + "/postmaster.pid") // of another machine, or of before a power cut
	}
	// On any disk, PostgreSQL 15 never exits if a fast shutdown comes early in its own restart.
	server := asNobody("postgres", "-c", "restart_after_crash=off", "-D", dir, "-k", "", "-h", "127.0.0.1", "-B", "1MB", "-N", "10", "-c", "autovacuum=off",
		"-c", "dynamic_shared_memory_type=sysv", "-c", "min_wal_size=2MB", "-c", "max_wal_size=2MB", "-c", "checkpoint_warning=0")
	var log strings.Builder
	server.Stderr = io.MultiWriter(os.Stderr, &log)
	if err := server.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() { server.Wait(); close(ended) }()
	defer func() {
		server.Process.Signal([]os.Signal{syscall.SIGINT, syscall.SIGQUIT}[p.chance.IntN(2)])
		<-ended
	}()
	for exec.Command(postgresProgram("pg_isready"), "-h", "127.0.0.1", "-U", "nobody", "-d", "postgres").Run() != nil {
		select {
		case <-ended:
			return fmt.Errorf("postgres ended: %s", log.String()[max(0, log.Len()-1000):])
		case <-time.After(200 * time.Millisecond):
		}
	}
	s := sqlshell.Start(exec.Command(postgresProgram("psql"), "-XqAt", "-h", "127.0.0.1", "postgres", "nobody"), `\echo`)
	defer s.Quit()
	return use(s)
}

const postgresInsert = "insert into t values(%[1]d, repeat(chr(65 + (%[1]d %% 26)::int), %[2]d));"

func insertPostgres(p *program) {
	p.do(op{Do: other, Key: p.key()}, func(*op) error {
		return p.withPostgres(func(s *sqlshell.Shell) error {
			p.insert(s, p.key(), postgresInsert)
			return nil
		})
	})
}

func auditPostgres(p *program) {
	p.auditRows(p.key(), func() (rows string, err error) {
		err = p.withPostgres(func(s *sqlshell.Shell) error {
			if err := s.Expect("select bt_index_check('t_pkey', true);", ""); err != nil {
				return err
			}
			rows, err = s.Ask("select case btrim(pad, chr(65 + (id % 26)::int)) when '' then id::text else 'damaged:' || id end from t;")
			return err
		})
		return rows, err
	})
}

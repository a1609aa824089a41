package order

// Everyday programs that share a file: a log, SQLite with its defaults, and an import under flock.

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/sqlshell"
)

const (
	logName      = "log"
	databaseName = "app.db"
	importsDir   = "imports"
	importSize   = 10 // files
)

func prepareLog(p *program) error { return writeSynced(p.path(logName), nil) }

// openLog appends lines, which are durable on return because both machines have the log open. Only
// the second program reads it, so that the first one does nothing but append.
func openLog(p *program) (user, error) {
	f, err := os.OpenFile(p.path(logName), os.O_WRONLY|os.O_APPEND, 0)
	step := func() error {
		p.cue(beforeSignal)
		err := p.do(event{Do: add, Key: logName, IDs: []int64{p.newID()}, Durable: true}, func(e *event) error {
			_, err := f.Write(entry(e.IDs[0]))
			return err
		})
		if err == nil && p.Role == second {
			_, err = p.read(see, logName, func() ([]int64, error) { return readEntries(p.path(logName)) })
		}
		return err
	}
	return user{step, func() { f.Close() }}, err
}

func auditLog(p *program) error {
	_, err := p.read(final, logName, func() ([]int64, error) { return readEntries(p.path(logName)) })
	return err
}

// sqlite changes no setting but the time for which it waits for a lock.
func (p *program) sqlite() (*sqlshell.Shell, error) {
	s := sqlshell.Start(exec.Command("sqlite3", "-batch", "-init", os.DevNull, p.path(databaseName)), ".print")
	return s, s.Expect(".timeout 120000", "")
}

func prepareSQLite(p *program) error {
	s, err := p.sqlite()
	defer s.Quit()
	return errors.Join(err, s.Expect("create table t(id unique, pad);", ""))
}

func rows(s *sqlshell.Shell) (ids []int64, err error) {
	answer, err := s.Ask("select id from t order by rowid;")
	for _, field := range strings.Fields(answer) {
		id, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("sqlite3: %.300s", answer)
		}
		ids = append(ids, id)
	}
	return ids, err
}

// openSQLite commits rows. A commit ends with the removal of the journal, which is durable on
// return because both machines use the directory.
func openSQLite(p *program) (user, error) {
	s, err := p.sqlite()
	look := func() error {
		_, err := p.read(see, databaseName, func() ([]int64, error) { return rows(s) })
		return err
	}
	step := func() error {
		err := p.do(event{Do: add, Key: databaseName, IDs: []int64{p.newID()}, Durable: true}, func(e *event) error {
			err := s.Expect(fmt.Sprintf("begin immediate; insert into t values(%d, zeroblob(700));", e.IDs[0]), "")
			if err != nil {
				return err
			}
			p.cue(beforeSignal)
			return s.Expect("commit;", "")
		})
		if err == nil && p.Role == second {
			err = look()
		}
		return err
	}
	return user{step, s.Quit}, errors.Join(err, look())
}

func auditSQLite(p *program) error {
	s, err := p.sqlite()
	defer s.Quit()
	err = errors.Join(err, s.Expect("pragma integrity_check;", "ok"))
	if err == nil {
		_, err = p.read(final, databaseName, func() ([]int64, error) { return rows(s) })
	}
	return err
}

func prepareImports(p *program) error { return mkdir(p.path(importsDir)) }

// openImports moves directories into the colony under a lock that nobody else wants. The first
// machine also runs a service under another lock, and the second stands by for that. So a silence
// ends the session of the first machine.
func openImports(p *program) (user, error) {
	service := p.path("service.lock")
	if p.Role == second {
		return user{step: func() error { return localcluster.Run("flock", service, "true") }}, nil
	}
	holder := sqlshell.Start(exec.Command("flock", "--no-fork", service, "sh"), "echo")
	return user{p.importOnce, holder.Quit}, holder.Expect("", "")
}

func (p *program) importOnce() error {
	source := filepath.Join(p.Work, nameOf(p.newID()))
	err := mkdir(source)
	var ids []int64
	for range importSize {
		id := p.newID()
		ids = append(ids, id)
		err = errors.Join(err, os.WriteFile(filepath.Join(source, nameOf(id)), content(id, 20_000), 0o644))
	}
	if err != nil {
		return err
	}
	p.cue(beforeSignal)
	return p.do(event{Do: add, Key: importsDir, IDs: ids}, func(*event) error {
		return localcluster.Run("flock", p.path("import.lock"), "mv", source, p.path(importsDir))
	})
}

func auditImports(p *program) error { return auditFiles(p, importsDir) }

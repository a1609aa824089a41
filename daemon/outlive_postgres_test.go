package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// postgres is a database server with its data on a mount.
type postgres struct{ bin, sockets string }

const nobody = 65534 // PostgreSQL refuses to run as root

func (pg postgres) command(name string, args ...string) *exec.Cmd {
	c := exec.Command(filepath.Join(pg.bin, name), args...)
	c.Dir, c.Env = "/", []string{"PGHOST=" + pg.sockets, "PGDATABASE=postgres"}
	c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	return c
}

func (pg postgres) run(name string, args ...string) error {
	if out, err := pg.command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", name, err, out)
	}
	return nil
}

// start uses few buffers and a short log, so that pages are evicted and checkpoints are frequent.
func (pg postgres) start(dir string) error {
	return pg.run("pg_ctl", "start", "-t", "300", "-D", dir+"/pg", "-l", pg.sockets+"/log", "-o",
		"-k "+pg.sockets+" -c listen_addresses= -c shared_buffers=1MB -c max_wal_size=4MB -c min_wal_size=2MB -c restart_after_crash=off")
}

func (pg postgres) stop(dir, mode string) error {
	return pg.run("pg_ctl", "stop", "-t", "300", "-m", mode, "-D", dir+"/pg")
}

// bank moves money between accounts over one connection. The check starts the server on
// another machine, and verifies page checksums, indexes and every committed transfer.
func bank(t *testing.T, dir string) job {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		t.Fatal("PostgreSQL is missing: apt-get install postgresql")
	}
	pg := postgres{filepath.Dir(found[0]), t.TempDir()}
	t.Cleanup(func() { _ = pg.stop(dir, "immediate") }) // only after a failure
	err := errors.Join(os.Chmod(filepath.Dir(pg.sockets), 0o755), os.Chown(pg.sockets, nobody, nobody),
		os.Mkdir(dir+"/pg", 0o700), os.Chown(dir+"/pg", nobody, nobody),
		pg.run("initdb", "--data-checksums", "--wal-segsize=1", dir+"/pg"), pg.start(dir),
		pg.run("psql", "-c", `create table accounts (id int primary key, balance bigint, filler char(200));
			insert into accounts select i, 0, '' from generate_series(0, 19999) i; create table transfers (n int primary key)`))
	client := pg.command("psql", "-qAt", "-v", "ON_ERROR_STOP=1")
	var complaints bytes.Buffer
	client.Stderr = &complaints
	in, err1 := client.StdinPipe()
	out, err2 := client.StdoutPipe()
	if err := errors.Join(err, err1, err2, client.Start()); err != nil {
		t.Fatal(err)
	}
	n := 0
	return job{"PostgreSQL", func(_ string, over <-chan struct{}) error {
		var err error
		for ; err == nil && !isOver(over); n++ {
			fmt.Fprintf(in, `begin; update accounts set balance = balance + 1 where id = %d; update accounts set balance = balance - 1 where id = %d;
				insert into transfers values (%d); commit; select 1;`+"\n", n*7919%10000, 10000+n*104729%10000, n)
			_, err = fmt.Fscanln(out, new(int))
		}
		if err := errors.Join(err, in.Close(), client.Wait()); err != nil {
			return fmt.Errorf("%w: %s", err, &complaints)
		}
		return nil
	}, func(other string) error {
		t.Logf("PostgreSQL committed %d transfers", n)
		err := errors.Join(pg.stop(dir, "fast"), pg.run("pg_checksums", "--check", other+"/pg"), pg.start(other), pg.run("pg_amcheck", "--install-missing", "--heapallindexed"))
		got, _ := pg.command("psql", "-Atc", "select sum(balance), sum(abs(balance)), (select count(*) from transfers) from accounts").CombinedOutput()
		if want := fmt.Sprintf("0|%d|%d\n", 2*n, n); string(got) != want {
			err = errors.Join(err, fmt.Errorf("the sums are %q, want %q", got, want))
		}
		log, _ := os.ReadFile(pg.sockets + "/log")
		for line := range strings.Lines(string(log)) {
			if strings.Contains(line, "could not") || strings.Contains(line, "PANIC") {
				err = errors.Join(err, errors.New(line))
			}
		}
		return errors.Join(err, pg.stop(other, "fast"))
	}}
}

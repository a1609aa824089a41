package fuse_test

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
)

// sqlite runs statements in a connection of their own.
func sqlite(db, statements string) (string, error) {
	out, err := exec.Command("sqlite3", "-cmd", ".timeout 60000", db, statements).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// While one machine uses a database in WAL mode, another gets an error and loses no row.
func TestSQLiteWALFromTwoMachines(t *testing.T) { refuseSecondWALUser(t) }

// Each mount has its own pages, also the new one beside a mount that was detached.
func TestSQLiteWALThroughTwoMountsOfAMachine(t *testing.T) { refuseSecondWALUser(t, one) }

func refuseSecondWALUser(t *testing.T, env ...string) {
	if _, err := exec.LookPath("sqlite3"); err != nil {
		t.Skip("needs sqlite3")
	}
	d := serve(t, 2, env...)
	here, there := d.paths[0]+"/db", d.paths[1]+"/db"
	first := exec.Command("sqlite3", "-bail", here)
	in, err1 := first.StdinPipe()
	out, err2 := first.StdoutPipe()
	succeed(t, err1, err2, first.Start())
	defer first.Wait()
	defer in.Close()
	answers := bufio.NewReader(out)
	ask := func(statements, want string) {
		t.Helper()
		_, err1 := io.WriteString(in, statements+"\n")
		got, err2 := answers.ReadString('\n')
		if got != want+"\n" {
			t.Fatalf("%s: %q, want %q (%v, %v)", statements, got, want, err1, err2)
		}
	}
	insert := func(db string, rows int) {
		t.Helper()
		if got, err := sqlite(db, "insert into t values (1); select count(*) from t;"); got != fmt.Sprint(rows) {
			t.Fatalf("%s has %q rows, want %d (%v)", db, got, rows, err)
		}
	}
	ask("pragma journal_mode=wal;", "wal")
	ask("create table t (n); insert into t values (1); select count(*) from t;", "1")
	insert(here, 2)
	if got, err := sqlite(there, "insert into t values (1);"); err == nil || !strings.Contains(got, "locking protocol") {
		t.Errorf("the second mount gets %q, %v", got, err)
	}
	if got, err := exec.Command("cp", there, there+"-wal", there+"-shm", t.TempDir()).CombinedOutput(); err != nil {
		t.Errorf("cp: %s, %v", got, err)
	}
	ask("insert into t values (1); select count(*) from t;", "3")
	succeed(t, first.Process.Kill())
	insert(there, 4)
	insert(here, 5)
}

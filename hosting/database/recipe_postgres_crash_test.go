package database

import (
	"net"
	"os"
	"os/exec"
	"testing"

	"github.com/honeyant/honeyant/internal/host/socket"
)

func TestPostgreSQLLeavesTheSyncAfterACrashToTheRecipe(t *testing.T) {
	if postgreSQL.programs("") == nil {
		t.Skip("starts a real server, which must be installed")
	}
	if asNobody(t) {
		return
	}
	_, port, _ := net.SplitHostPort(socket.FreeAddressFor(t, "127.0.0.1"))
	dir := t.TempDir()
	want := func(when, settings string) {
		s, crash := realServer{Recipe: postgreSQL}.start(t, dir, port, "a-password")
		defer crash()
		const query = "select current_setting('recovery_init_sync_method'), current_setting('restart_after_crash')"
		out, err := exec.Command("psql", "-h", s.RunDir, "-p", port, "-Atc", query, "app").CombinedOutput()
		if string(out) != settings+"\n" {
			t.Errorf("%s: %s, %v", when, out, err)
		}
	}
	want("after a clean stop", "fsync|on")
	want("after a crash", "syncfs|off")
	check(t, os.Rename(dir+"/data/pg_wal", dir+"/wal"))
	check(t, os.Symlink("../wal", dir+"/data/pg_wal"))
	want("with files elsewhere", "fsync|on")
}

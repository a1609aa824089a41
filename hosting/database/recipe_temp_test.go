package database

import (
	"os"
	"testing"
)

func TestEachMariaDBHasItsOwnTemporaryTables(t *testing.T) {
	parent := t.TempDir()
	one, other := &Server{Recipe: mariaDB, Dir: "/srv/one"}, &Server{Recipe: mariaDB, Dir: "/srv/other"}
	dir := one.makeTemp(parent)
	if again, second := one.makeTemp(parent), other.makeTemp(parent); dir == "" || again != dir || second == "" || second == dir {
		t.Fatalf("the directories are %q, %q and %q", dir, again, second)
	}
	check(t, os.Remove(dir))
	check(t, os.Symlink(parent, dir))
	if got := one.makeTemp(parent); got != "" {
		t.Errorf("it uses the link %s", got)
	}
}

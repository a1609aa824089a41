package database

import (
	"os"
	"testing"
)

func TestAnUpgradeLeavesOutNoClosedDatabase(t *testing.T) {
	r := newRig(t, "postgres", "psql")
	if r == nil {
		return
	}
	r.gets(r.admin(""), "create database archive allow_connections false;", "")
	r.crash()
	root, err := os.OpenRoot(r.server.Dir)
	check(t, err)
	defer root.Close()
	u := &upgrade{job: &job{Request: Request{RunDir: r.server.RunDir}, recipe: postgreSQL, dir: r.server.Dir}, root: root}
	refused(t, u.exportPostgres(t.Context()), "cannot be dumped: archive.")
}

//go:build linux && !desk

package remote

import (
	"strings"
	"testing"
)

func TestOnlyPgDumpCanLeaveItsDatabaseUnnamed(t *testing.T) {
	for line, want := range map[string]bool{
		"pg_dump": false, "/usr/bin/pg_dump -Fc -Z 9": false, "pg_dump -cf all.sql": false, "pg_dump --file all.sql --no-owner": false,
		"pg_dump -Ft -fdump.tar": false, "pg_dump --data-only": false,
		"pg_dump app": true, "pg_dump --no-owner app": true, "pg_dump -Fc app": true, "pg_dump -f all.sql app": true,
		"pg_dump -dapp": true, "pg_dump --dbname=app": true, "pg_dump -t orders": true, "pg_dump --version": true, "mariadb-dump app": true,
	} {
		if c := (Command{Args: strings.Fields(line)}); c.NamesDatabase() != want {
			t.Errorf("%s: want %v", line, want)
		}
	}
}

func TestOnlyADumpWithoutTablesIsEmpty(t *testing.T) {
	for output, want := range map[string]bool{
		"--\n-- PostgreSQL database dump\n--\nSET row_security = off;\n": true,
		"-- MariaDB dump 10.19\n-- Dump completed\n":                     true,
		"PGDMP\x01\x0e": true,
		"-- PostgreSQL database dump\nCOPY t FROM stdin;\n": false,
		"-- MariaDB dump 10.19\nCREATE TABLE `t` (n int);":  false,
		"pg_dump (PostgreSQL) 15.8\n":                       false,
	} {
		var w DumpWatch
		for i := range len(output) {
			_, _ = w.Write([]byte{output[i]})
		}
		if w.IsEmpty() != want {
			t.Errorf("%q: %v", output, w.IsEmpty())
		}
	}
}

// This file checks that a dump is complete, since SQL that is cut between two statements loads
// without an error. Every statement must lie between the marks with which a tool begins and ends a
// dump.

package database

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// maker is a tool for dumps. Its marks are comments, but for phpMyAdmin's last statement.
type maker struct {
	name, recipe string
	begins, ends *lazyregexp.Regexp
}

var (
	adminerEnds = lazyregexp.New(`^-- \d{4}-\d\d-\d\d \d\d:\d\d:\d\d`)

	pgDump          = &maker{"pg_dump", "postgres", lazyregexp.New(`^-- PostgreSQL database dump$`), lazyregexp.New(`^-- PostgreSQL database dump complete`)}
	adminerPostgres = &maker{"Adminer", "postgres", lazyregexp.New(`^-- Adminer \S+ PostgreSQL .*dump$`), adminerEnds}
	phpMyAdmin      = &maker{"phpMyAdmin", "mariadb", lazyregexp.New(`^-- phpMyAdmin SQL Dump`), lazyregexp.New(`^/\*!40101 SET COLLATION_CONNECTION=@OLD_COLLATION_CONNECTION \*/;`)}

	makers = []*maker{pgDump, adminerPostgres, phpMyAdmin,
		{"Adminer", "mariadb", lazyregexp.New(`^-- Adminer \S+ (MySQL|MariaDB) .*dump$`), adminerEnds},
		{"mariadb-dump", "mariadb", lazyregexp.New(`^-- MariaDB dump`), lazyregexp.New(`^-- Dump completed`)},
		{"mysqldump", "mariadb", lazyregexp.New(`^-- MySQL dump`), lazyregexp.New(`^-- Dump completed`)},
	}

	// phpMyAdmin goes on after such a comment, and ends as usual.
	exportFailed = lazyregexp.New(`^-- Error reading (data|structure) for table`)

	errCutShort = errors.New("the dump is cut short")
)

// dumpAccount is what the reading of a dump has found out.
type dumpAccount struct {
	recipe     string
	open       *maker // has begun, and not yet ended
	last       *maker
	statements int
	unmarked   bool // a statement lies outside the marks
	database   string
	changes    []string
}

func (a *dumpAccount) comment(line string) error {
	i := slices.IndexFunc(makers, func(m *maker) bool { return m.begins.MatchString(line) })
	switch {
	case i >= 0 && makers[i].recipe != a.recipe:
		return fmt.Errorf("%s has made this dump for --db %s, and the application has --db %s", makers[i].name, makers[i].recipe, a.recipe)
	case i >= 0 && a.open != nil:
		return a.checkComplete()
	case i >= 0:
		a.open, a.last = makers[i], makers[i]
	case line == "-- PostgreSQL database cluster dump":
		return errors.New("this dump of pg_dumpall has a whole server. Dump one database, with pg_dump")
	case a.open == phpMyAdmin && exportFailed.MatchString(line):
		return fmt.Errorf("phpMyAdmin has not exported everything: %.200q", line)
	case a.open != nil && a.open.ends.MatchString(line):
		a.open = nil
	}
	return nil
}

func (a *dumpAccount) statement(text []byte) {
	a.statements++
	a.unmarked = a.unmarked || a.open == nil
	if a.open == phpMyAdmin && a.open.ends.Match(bytes.TrimSpace(text)) {
		a.open = nil
	}
}

// checkComplete fails for a dump that is known not to be whole.
func (a *dumpAccount) checkComplete() error {
	switch {
	case a.open != nil:
		return fmt.Errorf("%w: it lacks the line with which %s ends", errCutShort, a.open.name)
	case a.statements == 0:
		return errors.New("the dump is empty")
	}
	return nil
}

// enter notes the database that the next statements are meant for.
func (a *dumpAccount) enter(database string) error {
	if a.database != "" && a.database != database {
		return fmt.Errorf("the dump has several databases, such as %q and %q. Dump only one", a.database, database)
	}
	a.database = database
	a.note("Dropped the statements that make and choose the database %q. Its contents go into the application's.", database)
	return nil
}

// note says each change once.
func (a *dumpAccount) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.Contains(a.changes, text) {
		a.changes = append(a.changes, text)
	}
}

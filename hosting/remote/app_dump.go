//go:build linux && !desk

// This file fails a dump that has no table, or that does not name the application's database. That
// has a random name, so a tool left to its defaults dumps another one.

package remote

import (
	"bytes"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// longestMark is how much of one write a DumpWatch joins with the next.
const longestMark = 32

var (
	dumpTitle = lazyregexp.New(`PGDMP|-- (PostgreSQL database|MariaDB|MySQL) dump`)

	// These options of pg_dump say what it dumps, or that it dumps nothing.
	choosesContents = lazyregexp.New(`^(-[a-cCOsvwx]*[dtV?]|--(dbname|table|help|version)\b)`)
	// The word after these options of pg_dump is their value.
	awaitsValue = lazyregexp.New(`^(-[a-cCOsvwx]*[EfFhjnNpTUZ]|--(compress|encoding|exclude-[a-z-]+|file|format|host|jobs|port|schema|username))$`)
)

// DumpWatch looks at the output of a tool for dumps.
type DumpWatch struct {
	tail             []byte
	isDump, hasTable bool
}

func (w *DumpWatch) Write(p []byte) (int, error) {
	if !w.hasTable {
		text := append(w.tail, p...)
		w.isDump = w.isDump || dumpTitle.Match(text)
		for _, mark := range []string{" TABLE ", "COPY ", "INSERT INTO "} {
			w.hasTable = w.hasTable || bytes.Contains(text, []byte(mark))
		}
		w.tail = text[max(0, len(text)-longestMark):]
	}
	return len(p), nil
}

// IsEmpty is false for any other output, such as the tool's help.
func (w *DumpWatch) IsEmpty() bool { return w.isDump && !w.hasTable }

// NamesDatabase is false for a pg_dump that takes the default one. MariaDB's tools have none.
func (c *Command) NamesDatabase() bool {
	if path.Base(c.Args[0]) != "pg_dump" {
		return true
	}
	for i, word := range c.Args[1:] {
		if choosesContents.MatchString(word) || !strings.HasPrefix(word, "-") && !awaitsValue.MatchString(c.Args[i]) {
			return true
		}
	}
	return false
}

// MissedByDump returns the applications that have a database on a server, if the command dumps
// that server and names none of their databases.
func (c *Command) MissedByDump(ctx context.Context, colony registry.Client) (missed []string) {
	if len(c.Args) == 0 || !slices.Contains([]string{"pg_dump", "mariadb-dump", "mysqldump"}, path.Base(c.Args[0])) {
		return nil
	}
	if slices.Contains(c.Args, "--all-databases") || slices.Contains(c.Args, "-A") {
		return nil
	}
	all, _ := registry.ListJSON[spec.App](ctx, colony, registry.Apps) // then the command cannot start either
	for _, a := range all {
		if a.Database == nil || a.Database.Server != c.Path {
			continue
		}
		if strings.Contains(strings.Join(c.Args, " "), a.Database.Name) {
			return nil
		}
		missed = append(missed, a.Name)
	}
	return missed
}

// This file saves MariaDB's MEMORY tables and computes the checksums of a restore; CHECKSUM TABLE
// would also depend on how rows are stored. Only the application's own user reads its rows.

package database

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

const mariaDBMemoryTables = "select table_name from information_schema.tables where table_schema = '%s' and engine = 'MEMORY' and table_rows >= %d;"

func (t mariaDBTable) isVolatile() bool { return t.engine == "MEMORY" }

// checksumQuery prints the table's name, its number of rows, and a sum over all of their values.
func (t mariaDBTable) checksumQuery() string {
	values := []string{"''"}
	for _, c := range t.stored(true) {
		value := c.exact()
		if c.kind == "enum" { // the empty string may be a member, or the value for an error
			value += " + 0"
		}
		values = append(values, "ifnull(md5("+value+"), '')")
	}
	return fmt.Sprintf("select x'%x', count(*), sum(cast(conv(left(md5(concat_ws(',', %s)), 15), 16, 10) as unsigned)) from %s;\n",
		t.name, strings.Join(values, ", "), t.source(true))
}

// checksums leaves out the volatile tables.
func (r mariaDBReader) checksums(ctx context.Context) (string, error) {
	tables, err := r.tables(ctx)
	if err != nil {
		return "", err
	}
	query := mariaDBReadExactly
	for _, t := range slices.DeleteFunc(tables, mariaDBTable.isVolatile) {
		query += t.checksumQuery()
	}
	return r.client.ask(ctx, query)
}

func (r mariaDBReader) writeVolatileRows(ctx context.Context, out io.Writer) error {
	tables, err := r.tables(ctx)
	if err != nil {
		return err
	}
	return r.writeRows(ctx, out, slices.DeleteFunc(tables, func(t mariaDBTable) bool { return !t.isVolatile() }))
}

func (s mariaDBServer) reader(password string) mariaDBReader {
	return newMariaDBReader(s.name, true, func(client string) tool { return s.asOwner(client, password) })
}

func (s mariaDBServer) memoryTables(ctx context.Context, leastRows int) ([]string, error) {
	names, err := s.admin().with("--default-character-set=utf8mb4").ask(ctx, fmt.Sprintf(mariaDBMemoryTables, s.name, leastRows))
	return lines(names), err
}

// hasVolatile first flushes the log, which a change of a sequence does not wait for. Without that,
// a sequence of the last second is unreadable in the snapshot.
func (m mariaDBApp) hasVolatile(ctx context.Context) (bool, error) {
	if err := m.live().admin().tell(ctx, "flush local engine logs;"); err != nil {
		return false, err
	}
	tables, err := m.live().memoryTables(ctx, 0)
	return len(tables) > 0, err
}

func (m mariaDBApp) save(ctx context.Context) error {
	if hasAny, err := m.hasVolatile(ctx); !hasAny {
		return err
	}
	return m.saveRows(func(out io.Writer) error { return m.live().reader(m.Database.Password).writeVolatileRows(ctx, out) })
}

func (m mariaDBApp) checkMemoryTables(ctx context.Context, scratch mariaDBServer) error {
	lacking, err := scratch.memoryTables(ctx, 0)
	if len(lacking) == 0 || m.hasSavedRows() {
		return err
	}
	filled, err := m.live().memoryTables(ctx, 1)
	if err != nil {
		return err
	}
	return m.checkNoneEmptied(lacking, filled)
}

func (m mariaDBApp) copySavedRows(out io.Writer) error {
	if !m.hasSavedRows() {
		return nil
	}
	f, err := os.Open(m.savedRows(m.scratch))
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(out, f)
	return err
}

// verify compares what the scratch server has loaded with what it had before.
func (m mariaDBApp) verify(ctx context.Context, loaded mariaDBReader, want string) error {
	got, err := loaded.checksums(ctx)
	if err != nil {
		return err
	}
	if err := compareChecksums(want, got); err != nil || !m.hasSavedRows() {
		return err
	}
	isRow := func(line string) bool { return strings.HasPrefix(line, "(") }
	saved, err := sumLines(ctx, m.copySavedRows, isRow)
	again, failure := sumLines(ctx, func(out io.Writer) error { return loaded.writeVolatileRows(ctx, out) }, isRow)
	if err == nil && failure == nil && saved != again {
		return notExact("the MEMORY tables")
	}
	return errors.Join(err, failure)
}

// This file dumps the rows of MariaDB tables that mariadb-dump would alter: it prints only six
// digits of a FLOAT, and converts text to Unicode, which some character sets do not survive. All
// InnoDB rows are from one moment, and come before the triggers.

package database

import (
	"bufio"
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

const (
	// insertBytes is the size from which the next row begins another statement.
	insertBytes = 1 << 19

	mariaDBTables = "select hex(table_name), engine, table_type = 'SYSTEM VERSIONED' from information_schema.tables\n" +
		"where table_schema = database() and table_type in ('BASE TABLE', 'SYSTEM VERSIONED') order by 1;"
	mariaDBColumns = "select hex(table_name), hex(column_name), data_type, ifnull(character_set_name, ''),\n" +
		"case when generation_expression in ('ROW START', 'ROW END') then 'period' when extra like '%VIRTUAL%' then 'virtual'\n" +
		"when is_generated = 'ALWAYS' then 'stored' else '' end from information_schema.columns where table_schema = database() order by ordinal_position;"
	mariaDBReadExactly = "set sql_mode = '', time_zone = '+00:00', character_set_results = binary, max_statement_time = 0,\n" +
		"sql_select_limit = 18446744073709551615, net_write_timeout = 86400;\n"
	mariaDBWriteExactly = "SET NAMES utf8mb4;\nSET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+00:00', foreign_key_checks = 0;\n"
)

var (
	// These engines only show rows that lie elsewhere.
	foreignEngines = []string{"MRG_MyISAM", "FEDERATED", "CONNECT", "SPIDER", "SPHINX", "OQGRAPH"}
	// These types, which have no character set, are printed as ASCII. Any other is written in hex.
	printedTypes = []string{"tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "float", "double",
		"date", "time", "datetime", "timestamp", "year", "inet4", "inet6", "uuid"}

	// The client escapes a field as SQL does, but for these.
	quoteField    = strings.NewReplacer("'", `\'`, "\r", `\r`, "\x1a", `\Z`)
	unescapeField = strings.NewReplacer(`\\`, `\`, `\0`, "\x00", `\t`, "\t", `\n`, "\n")
)

type mariaDBTable struct {
	name, engine string
	isVersioned  bool
	columns      []mariaDBColumn
}

type mariaDBColumn struct {
	name, kind, charset string
	generated           string // "", "period", "virtual" or "stored"
}

func backquote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func (c mariaDBColumn) isUTF8() bool { return strings.HasPrefix(c.charset, "utf8") }

// isFragile reports whether mariadb-dump may change its values.
func (c mariaDBColumn) isFragile() bool {
	return c.kind == "float" || c.charset != "" && c.charset != "latin1" && !c.isUTF8()
}

// exact is an expression that prints all digits.
func (c mariaDBColumn) exact() string {
	if c.kind == "float" || c.kind == "double" {
		return "cast(" + backquote(c.name) + " as double)"
	}
	return backquote(c.name)
}

// literal takes a field as the client has printed it.
func (c mariaDBColumn) literal(field string) string {
	if c.isUTF8() || slices.Contains(printedTypes, c.kind) {
		return "'" + quoteField.Replace(field) + "'"
	}
	return fmt.Sprintf("x'%x'", unescapeField.Replace(field))
}

// stored returns the columns whose values the table keeps.
func (t mariaDBTable) stored(withHistory bool) []mariaDBColumn {
	isPeriod := func(c mariaDBColumn) bool { return c.generated == "period" }
	all := slices.Clone(t.columns)
	if t.isVersioned && !slices.ContainsFunc(all, isPeriod) {
		all = append(all, mariaDBColumn{"row_start", "timestamp", "", "period"}, mariaDBColumn{"row_end", "timestamp", "", "period"})
	}
	return slices.DeleteFunc(all, func(c mariaDBColumn) bool { return c.generated == "virtual" || isPeriod(c) && !withHistory })
}

func (t mariaDBTable) source(withHistory bool) string {
	if t.isVersioned && withHistory {
		return backquote(t.name) + " for system_time all"
	}
	return backquote(t.name)
}

// mariaDBReader reads one database as its own user.
type mariaDBReader struct {
	database       string
	withHistory    bool // of the system-versioned tables
	client, dumper tool
}

func newMariaDBReader(database string, withHistory bool, login func(client string) tool) mariaDBReader {
	client := login("mariadb").with("-BN", "--quick", "--binary-mode", "--skip-reconnect", database)
	return mariaDBReader{database, withHistory, client, login("mariadb-dump").with("--single-transaction", "--hex-blob", "--skip-comments")}
}

// DumpMariaDB writes an application's database as SQL. Its server runs on this machine.
func DumpMariaDB(ctx context.Context, out io.Writer, name, password, port string) error {
	r := newMariaDBReader(name, false, func(client string) tool { return asMariaDBOwner(client, name, password, "-h127.0.0.1", "-P"+port) })
	return r.dump(ctx, out, func(io.Writer) error { return nil })
}

// dump lets moreRows write after the other rows.
func (r mariaDBReader) dump(ctx context.Context, out io.Writer, moreRows func(io.Writer) error) error {
	tables, err := r.tables(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(tables, func(t mariaDBTable) bool { return slices.ContainsFunc(t.columns, mariaDBColumn.isFragile) }) {
		tables = nil
	}
	first := r.dumper.with("--skip-triggers", "--routines")
	if r.withHistory {
		first = first.with("--loose-dump-history")
	}
	for _, t := range tables {
		first = first.with("--ignore-table-data=" + r.database + "." + t.name)
	}
	last := r.dumper.with("--no-data", "--no-create-info", "--triggers", "--events")
	for _, write := range []func() error{
		func() error { return writeText(out, "-- MariaDB dump of "+r.database+", by Honeyant\n") },
		func() error { return first.with(r.database).run(ctx, nil, out) },
		func() error { return r.writeRows(ctx, out, tables) },
		func() error { return moreRows(out) },
		func() error { return last.with(r.database).run(ctx, nil, out) },
		func() error { return writeText(out, "-- Dump completed\n") },
	} {
		if err := write(); err != nil {
			return err
		}
	}
	return nil
}

func writeText(out io.Writer, text string) error {
	_, err := io.WriteString(out, text)
	return err
}

// tables returns those that have rows of their own. The server would join the two lists without
// regard to case.
func (r mariaDBReader) tables(ctx context.Context) (all []mariaDBTable, _ error) {
	list, err := r.client.ask(ctx, mariaDBTables+"\n"+mariaDBColumns)
	if err != nil {
		return nil, err
	}
	name := func(field string) string {
		text, _ := hex.DecodeString(field) // the server has encoded it
		return string(text)
	}
	columns := map[string][]mariaDBColumn{}
	for _, line := range lines(list) {
		switch f := strings.Split(line, "\t"); {
		case len(f) == 5:
			columns[name(f[0])] = append(columns[name(f[0])], mariaDBColumn{name(f[1]), f[2], f[3], f[4]})
		case len(f) != 3:
			return nil, fmt.Errorf("the server has answered %q", line)
		case !slices.Contains(foreignEngines, f[1]):
			all = append(all, mariaDBTable{name: name(f[0]), engine: f[1], isVersioned: f[2] == "1"})
		}
	}
	for i := range all {
		all[i].columns = columns[all[i].name]
	}
	return all, nil
}

// insertion is how the rows of one table are written.
type insertion struct {
	head    string
	columns []mariaDBColumn
}

// writeRows writes each row on a line of its own. The client prints the number of the row's table,
// and two fields for each column, since it prints NULL like that word.
func (r mariaDBReader) writeRows(ctx context.Context, out io.Writer, tables []mariaDBTable) error {
	if len(tables) == 0 {
		return nil
	}
	header := mariaDBWriteExactly
	if r.withHistory {
		header += "/*M!101100 SET system_versioning_insert_history = 1 */;\n"
	}
	query := mariaDBReadExactly + "set transaction isolation level repeatable read;\nstart transaction with consistent snapshot;\n"
	var insertions []insertion
	for i, t := range tables {
		columns := slices.DeleteFunc(t.stored(r.withHistory), func(c mariaDBColumn) bool { return c.generated == "stored" })
		var names []string
		query += "select " + strconv.Itoa(i)
		for _, c := range columns {
			names = append(names, backquote(c.name))
			query += ", isnull(" + c.exact() + "), " + c.exact()
		}
		query += " from " + t.source(r.withHistory) + ";\n"
		insertions = append(insertions, insertion{"INSERT INTO " + backquote(t.name) + " (" + strings.Join(names, ", ") + ") VALUES\n", columns})
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := writeText(out, header); err != nil {
		return err
	}
	rows := produce(ctx, func(to io.Writer) error { return r.client.run(ctx, strings.NewReader(query), to) })
	return writeInserts(out, bufio.NewReader(rows), insertions)
}

func writeInserts(out io.Writer, rows *bufio.Reader, insertions []insertion) error {
	var sql bytes.Buffer
	flush := func() error {
		if sql.Len() > 0 {
			sql.WriteString(";\n")
		}
		_, err := sql.WriteTo(out)
		return err
	}
	for last := -1; ; {
		line, err := rows.ReadString('\n')
		if err == io.EOF {
			return flush()
		}
		if err != nil {
			return err
		}
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		table, err := strconv.Atoi(fields[0])
		if err != nil || table < 0 || table >= len(insertions) || len(fields) != 1+2*len(insertions[table].columns) {
			return fmt.Errorf("the server has answered %.100q", line)
		}
		if table != last || sql.Len()+len(line) > insertBytes {
			if err := flush(); err != nil {
				return err
			}
			sql.WriteString(insertions[table].head)
		} else {
			sql.WriteString(",\n")
		}
		last = table
		sql.WriteString(insertions[table].row(fields[1:]))
	}
}

func (in insertion) row(fields []string) string {
	values := make([]string, len(in.columns))
	for i, c := range in.columns {
		values[i] = "NULL"
		if fields[2*i] == "0" {
			values[i] = c.literal(fields[2*i+1])
		}
	}
	return "(" + strings.Join(values, ",") + ")"
}

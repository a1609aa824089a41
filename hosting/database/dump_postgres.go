// This file translates a dump of PostgreSQL for the application's database, role and server
// version. It changes no string and no row.

package database

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const postgresName = `"[^"]*"|[^\s;"]+`

// advanceSequences follows a dump of Adminer, which by default starts each sequence at 1.
const advanceSequences = `
;do $$ declare r record; begin
for r in select q.seqrelid::regclass as counter, a.attrelid::regclass as home, a.attname
  from pg_sequence q join pg_depend d on d.refobjid = q.seqrelid and d.classid = 'pg_attrdef'::regclass
  join pg_attrdef f on f.oid = d.objid join pg_attribute a on (a.attrelid, a.attnum) = (f.adrelid, f.adnum)
  where q.seqincrement > 0 and a.atttypid in ('int2'::regtype, 'int4'::regtype, 'int8'::regtype)
loop
  execute format('select setval(%L, max(%I)) from %s having max(%2$I) >= (select last_value from %1$s)', r.counter, r.attname, r.home);
end loop; end $$;
`

var (
	dollarQuote   = lazyregexp.New(`^\$([A-Za-z_[:^ascii:]][\w[:^ascii:]]*)?\$`)
	copiesRows    = lazyregexp.New(`(?is)^\s*copy\s.*\sfrom\s+stdin\b`)
	setsStrings   = lazyregexp.New(`(?i)^\s*set\s+standard_conforming_strings\b`)
	connects      = lazyregexp.New(`^\\c(?:onnect)?\s+(.*?)[\s;]*$`)
	clearsAway    = lazyregexp.New(`(?is)^\s*(drop\s|alter\s.*\sdrop\s|select\s+pg_catalog\.lo_unlink\()`)
	creates       = lazyregexp.New(`(?i)^\s*create\s`)
	replacesView  = lazyregexp.New(`(?i)^\s*create\s+or\s+replace\s+view\s`)
	renamesOwner  = lazyregexp.New(`(?i)\srename\s+(column\s+|attribute\s+|constraint\s+)?owner\s`)
	changesRights = lazyregexp.New(`(?is)^\s*(?:grant\s.*?\sto|revoke\s.*\sfrom)\s+(` + postgresName + `)`)

	// Adminer writes the views of an extension as if they were the application's.
	statisticsView = lazyregexp.New(`^CREATE VIEW "pg_stat_statements(_info)?" `)

	// postgresDropped has no note for what changes nothing in the database.
	postgresDropped = []struct {
		pattern *lazyregexp.Regexp
		note    string
	}{
		{lazyregexp.New(`(?i)^\s*(create\s+schema\s+public\s*;|(create|drop)\s+database\s)`), ""},
		{lazyregexp.New(`(?i)^\s*set\s+default_tablespace\s*=\s*''`), ""},
		{lazyregexp.New(`(?i)^\s*comment\s+on\s+schema\s+public\s+is\s`), ""},
		{lazyregexp.New(`(?i)^\s*set\s+transaction_timeout\b`), "Dropped SET transaction_timeout, which only PostgreSQL 17 and later know."},
		{lazyregexp.New(`(?i)^\s*set\s+default_tablespace\b`), "Dropped the tablespaces."},
		{lazyregexp.New(`(?is)^\s*(alter\s[^,(]*(\(.*\))?\sowner\s+to\s+(` + postgresName + `)\s*;|set\s+session\s+authorization\s)`),
			"Dropped the former owners. Everything belongs to the application."},
		{lazyregexp.New(`(?i)^\s*alter\s+default\s+privileges\s+for\s`), "Dropped the default privileges of the former owners."},
		{lazyregexp.New(`(?is)^\s*(alter\s+database|alter\s+role\s.*\sin\s+database|(comment|grant|revoke)\s+([a-z,\s]*\s)?on\s+database)\s`),
			"Dropped the settings and rights of the former database. Those of the application's stay."},
		{lazyregexp.New(`(?i)^\s*(create\s+extension(\s+if\s+not\s+exists)?|comment\s+on\s+extension)\s+pg_stat_statements\b`),
			"Dropped the extension pg_stat_statements, which only the administrator can make."},
		{lazyregexp.New(`(?i)^\s*select\s+\*\s+from\s+pg_catalog\.pg_restore_(relation|attribute)_stats\(`), "Dropped the planner's statistics."},
	}
)

type postgresDialect struct {
	*dumpAccount
	roles        []string // that may keep their rights
	hasEscapes   bool     // in ordinary strings
	hasCreated   bool
	isRestricted bool // the dump has asked psql to obey no commands in it
}

func (d *postgresDialect) step(s *scanner) {
	const longestTag = 66
	switch b := s.peek(1)[0]; {
	case b == '\'':
		s.quoted("'", d.hasEscapes)
	case b == '"':
		s.quoted(`"`, false)
	case b == '$' && dollarQuote.Match(s.peek(longestTag)):
		s.quoted(string(dollarQuote.Find(s.peek(longestTag))), false)
	case (b == 'E' || b == 'e') && s.at(string(b)+"'"):
		s.take(1, 0)
		s.quoted("'", true)
	case beginsWord(b):
		takeWord(s)
	case b == '-' && s.at("--"):
		s.lineComment()
	case b == '/' && s.at("/*"):
		s.blockComment(true)
	case b == '\\':
		d.command(s)
	case b == ';':
		s.take(1, 0)
		isCopy := !s.isRows && copiesRows.Match(s.code)
		s.end()
		if isCopy {
			s.fail(copyRows(s.out, s.in))
		}
	default:
		s.plain()
	}
}

func beginsWord(b byte) bool { return b == '_' || b >= 0x80 || 'a' <= b|0x20 && b|0x20 <= 'z' }

// takeWord keeps an E or a dollar sign within a name from beginning a string.
func takeWord(s *scanner) {
	for next := s.peek(1); len(next) > 0; next = s.peek(1) {
		if b := next[0]; !beginsWord(b) && b != '$' && (b < '0' || b > '9') {
			return
		}
		s.take(1, 0)
	}
}

// copyRows passes on the lines of a COPY, with the one that ends them.
func copyRows(out io.Writer, in *bufio.Reader) error {
	for isLineStart := false; ; {
		piece, err := in.ReadSlice('\n')
		if _, err := out.Write(piece); err != nil {
			return err
		}
		switch {
		case isLineStart && string(bytes.TrimRight(piece, "\r\n")) == `\.`:
			return nil
		case err == io.EOF:
			return io.ErrUnexpectedEOF
		case err != nil && err != bufio.ErrBufferFull:
			return err
		}
		isLineStart = err == nil
	}
}

// command takes one of psql's own. An older psql lacks \restrict, so that is obeyed here.
func (d *postgresDialect) command(s *scanner) {
	isBetween := s.isBetween()
	s.takeLine(' ')
	line := string(s.text)
	target := connects.FindStringSubmatch(line)
	switch {
	case isBetween && (strings.HasPrefix(line, `\restrict `) || strings.HasPrefix(line, `\unrestrict `)):
		d.isRestricted = true
		s.drop()
	case isBetween && target != nil:
		s.fail(d.enter(strings.Trim(target[1], `"`)))
		s.drop()
	case d.isRestricted && line != `\encoding SQL_ASCII`:
		s.fail(errors.New("the dump has a command for psql that pg_dump does not write"))
	default:
		d.statement(s.text)
	}
	s.isRows = false
	s.flush()
}

func (d *postgresDialect) translate(s *statement) error {
	if hasRows.Match(s.code) || renamesOwner.Match(s.code) {
		return nil
	}
	if setsStrings.Match(s.code) {
		d.hasEscapes = bytes.Contains(bytes.ToLower(s.text), []byte("off"))
	}
	for _, rule := range postgresDropped {
		if rule.pattern.Match(s.code) {
			s.drop()
			if rule.note != "" {
				d.note("%s", rule.note)
			}
			return nil
		}
	}
	role, found := s.group(changesRights)
	switch {
	case found && !strings.EqualFold(role, "public") && !slices.Contains(d.roles, role):
		s.drop()
		d.note("Dropped the rights of the role %q, which cannot enter this database.", role)
	case d.open == adminerPostgres && statisticsView.Match(s.text):
		s.drop()
		d.note("Dropped the views of the extension pg_stat_statements.")
	case d.open == pgDump && !d.hasCreated && clearsAway.Match(s.code):
		s.drop()
		d.note("Dropped the statements that clear the database first, since the load begins with an empty one.")
	case creates.Match(s.code) && !replacesView.Match(s.code): // --clean empties some views that way
		d.hasCreated = true
	}
	return nil
}

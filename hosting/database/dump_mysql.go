// This file translates a dump of MySQL or MariaDB for the application's database and user. It
// changes no string and no row.

package database

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const (
	mysqlName = "`[^`]*`|\"[^\"]*\"|'[^']*'|[\\w$.%-]+"
	// ucaVersion is the first MariaDB with the collations of Unicode 14.
	ucaVersion = "10.10"
)

var (
	// MariaDB runs the code in such a comment, unless its version is one of MySQL 5.7 or later.
	executableComment = lazyregexp.New(`^/\*(M?)!(\d*)`)
	delimiterCommand  = lazyregexp.New(`(?i)^delimiter[ \t]+(\S+)`)

	setsSQLMode    = lazyregexp.New(`(?is)^\s*set\s.*\bsql_mode\s*=`)
	setsReplica    = lazyregexp.New(`(?is)^\s*set\s.*\b(sql_log_bin|gtid_purged|gtid_slave_pos)\b`)
	usesDatabase   = lazyregexp.New(`(?i)^\s*(?:use|drop\s+database(?:\s+if\s+exists)?)\s+(` + mysqlName + `)`)
	makesDatabase  = lazyregexp.New(`(?i)^\s*create\s+(?:database|schema)\s+(?:if\s+not\s+exists\s+)?(` + mysqlName + `)`)
	altersDatabase = lazyregexp.New("(?i)^\\s*alter\\s+database\\s+(`[^`]*`)")
	databaseOption = lazyregexp.New(`(?i)\b(character\s+set|charset|collate)[\s=]+\w+`)
	// Without this clause, a view, trigger, routine or event belongs to whoever loads it.
	definer = lazyregexp.New(`(?i)^\s*(?:create|alter)\s+(?:or\s+replace\s+)?(?:algorithm\s*=\s*\w+\s+)?` +
		`(definer\s*=\s*(?:` + mysqlName + `)(?:@(?:` + mysqlName + `)|\(\))?)`)
	newCollation = lazyregexp.New(`(?i)\b(?:collate|collation_connection)[\s=]+(utf8mb4_(?:0900|uca1400)_\w+)`)

	// These sort most like MySQL's, for which a space at the end counts too.
	withUCA = map[string]string{
		"utf8mb4_0900_ai_ci": "utf8mb4_uca1400_nopad_ai_ci",
		"utf8mb4_0900_as_ci": "utf8mb4_uca1400_nopad_as_ci",
		"utf8mb4_0900_as_cs": "utf8mb4_uca1400_nopad_as_cs",
		"utf8mb4_0900_bin":   "utf8mb4_nopad_bin",
	}
	withoutUCA = map[string]string{
		"utf8mb4_0900_ai_ci":    "utf8mb4_unicode_520_nopad_ci",
		"utf8mb4_0900_bin":      "utf8mb4_nopad_bin",
		"utf8mb4_uca1400_ai_ci": "utf8mb4_unicode_520_ci",
	}
)

type mysqlDialect struct {
	*dumpAccount
	collations   map[string]string
	delimiter    string
	hasEscapes   bool
	isExecutable bool // in such a comment
}

func newMySQLDialect(a *dumpAccount, version string) *mysqlDialect {
	d := &mysqlDialect{dumpAccount: a, collations: withUCA, delimiter: ";", hasEscapes: true}
	if IsNewer(ucaVersion, version) {
		d.collations = withoutUCA
	}
	return d
}

func (d *mysqlDialect) step(s *scanner) {
	const longestCommand = 64
	switch b := s.peek(1)[0]; {
	case b == '\'' || b == '"' || b == '`':
		s.quoted(string(b), d.hasEscapes && b != '`')
	case b == d.delimiter[0] && s.at(d.delimiter):
		s.take(len(d.delimiter), ';')
		s.end()
	case b == '#' || b == '-' && s.at("--") && (s.isBetween() || len(bytes.TrimRight(s.peek(3), " \t\r\n")) == 2):
		s.lineComment()
	case b == '/' && s.at("/*"):
		d.comment(s)
	case b == '*' && d.isExecutable && s.at("*/"):
		d.isExecutable = false
		s.take(2, ' ')
	case s.isBetween() && delimiterCommand.Match(s.peek(longestCommand)):
		s.takeLine(0)
		if found := delimiterCommand.FindSubmatch(s.text); found != nil {
			d.delimiter = string(found[1])
		}
		s.flush()
	default:
		s.plain()
	}
}

func (d *mysqlDialect) comment(s *scanner) {
	const firstIgnored, lastIgnored, sandbox = 50700, 99999, 999999
	found := executableComment.FindSubmatch(s.peek(len("/*M!999999")))
	if found == nil {
		s.blockComment(false)
		return
	}
	version, _ := strconv.Atoi(string(found[2])) // there may be none
	if version == sandbox || len(found[1]) == 0 && version >= firstIgnored && version <= lastIgnored {
		s.blockComment(false)
		return
	}
	d.isExecutable = true
	s.take(len(found[0]), ' ')
}

func (d *mysqlDialect) translate(s *statement) error {
	if hasRows.Match(s.code) {
		return nil
	}
	if setsSQLMode.Match(s.code) {
		d.hasEscapes = !bytes.Contains(bytes.ToUpper(s.text), []byte("NO_BACKSLASH_ESCAPES"))
	}
	if setsReplica.Match(s.code) {
		s.drop()
		d.note("Dropped the settings for replication.")
	}
	if at := definer.FindSubmatchIndex(s.code); at != nil {
		s.replace(at[2], at[3], "")
		d.note("Dropped each DEFINER. Views, triggers, routines and events belong to the application.")
	}
	for _, at := range slices.Backward(newCollation.FindAllSubmatchIndex(s.code, -1)) {
		theirs := strings.ToLower(string(s.code[at[2]:at[3]]))
		if ours := d.collations[theirs]; ours != "" {
			s.replace(at[2], at[3], ours)
			d.note("Translated the collation %s to %s.", theirs, ours)
		}
	}
	return d.translateDatabase(s)
}

// translateDatabase keeps the character set of the former database, which new tables inherit.
func (d *mysqlDialect) translateDatabase(s *statement) error {
	if at := altersDatabase.FindSubmatchIndex(s.code); at != nil {
		s.replace(at[2], at[3], "")
	}
	if name, found := s.group(usesDatabase); found {
		s.drop()
		return d.enter(name)
	}
	name, found := s.group(makesDatabase)
	if !found {
		return nil
	}
	options := bytes.Join(databaseOption.FindAll(s.code, -1), []byte(" "))
	if len(options) == 0 {
		s.drop()
	} else {
		s.replace(0, len(s.text), "ALTER DATABASE "+string(options)+d.delimiter)
	}
	return d.enter(name)
}

package manual

import (
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// This file has the Markdown that occurs within a line.

const fence = "```"

var (
	link      = lazyregexp.New(`\[((?:[^\[\]` + "`" + `]|` + "`[^`]*`" + `)+)\]\(([^)\s]+)\)`)
	tableRule = lazyregexp.New(`^\|[-:| ]+\|$`)

	// decoration matches code first, so that the stars in it stay.
	decoration = lazyregexp.New("`[^`]*`" + `|\\[*_|<]|\*\*|\*[^*\s` + "`" + `][^*` + "`" + `]*\*`)
)

// plain returns a line without the targets of its links and without emphasis. Backticks stay,
// because they show where a command ends.
func plain(line string) string {
	if strings.Contains(line, "](") {
		line = link.ReplaceAllString(line, "$1")
	}
	if !strings.ContainsAny(line, `*\`) {
		return line
	}
	return decoration.ReplaceAllStringFunc(line, func(found string) string {
		switch found[0] {
		case '`':
			return found
		case '\\':
			return found[1:]
		}
		return strings.Trim(found, "*")
	})
}

// isMarkup reports whether a line has nothing for a reader in a terminal.
func isMarkup(line string) bool {
	for _, start := range []string{fence, "<!--", "!["} {
		if strings.HasPrefix(line, start) {
			return true
		}
	}
	return strings.HasPrefix(line, "|") && tableRule.MatchString(line)
}

// cells divides a row of a table. A bar after a backslash belongs to its cell.
func cells(row string) []string {
	const escapedBar = "\x00"
	row = strings.ReplaceAll(strings.TrimSpace(row), `\|`, escapedBar)
	all := strings.Split(strings.TrimSuffix(strings.TrimPrefix(row, "|"), "|"), "|")
	for i, cell := range all {
		all[i] = strings.ReplaceAll(strings.TrimSpace(cell), escapedBar, "|")
	}
	return all
}

package config

import "github.com/honeyant/honeyant/internal/lazyregexp"

// maxDepth bounds the nesting of tables and arrays, and the parts of a dotted key. The parser's
// memory grows with the square of either, and the settings need two levels.
const maxDepth = 16

// structure matches TOML's four kinds of string, a comment, or one mark outside of those.
var structure = lazyregexp.New(`(?s)"""(?:\\.|[^\\])*?"{3,5}|'''.*?'{3,5}|"(?:\\.|[^"\\\n])*"|'[^'\n]*'|#[^\n]*|[][{}.=,\n]`)

// tooDeep returns the offset at which a text passes maxDepth.
func tooDeep(source string) (offset int, found bool) {
	brackets, dots := 0, 0
	for brackets <= maxDepth && dots < maxDepth {
		match := structure.FindStringIndex(source[offset:])
		if match == nil {
			return 0, false
		}
		switch source[offset+match[0]] {
		case '[', '{':
			brackets++
		case ']', '}':
			brackets--
		case '.':
			dots++
		case '=', ',', '\n':
			dots = 0
		}
		offset += match[1]
	}
	return offset, true
}

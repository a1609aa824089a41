package parse

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Clean shows what would steer a terminal, such as escape codes, newlines and marks that turn the
// direction of writing, as \x1b, \n and \u202e. Names of files, machines and plans may hold
// anything.
func Clean(s string) string {
	if strings.IndexFunc(s, isControl) < 0 && utf8.ValidString(s) {
		return s
	}
	var b strings.Builder
	for i, r := range s {
		switch {
		case r == utf8.RuneError && s[i] != "\uFFFD"[0]:
			b.WriteString(`\x` + strconv.FormatUint(uint64(s[i]), 16))
		case isControl(r):
			quoted := strconv.QuoteRuneToASCII(r)
			b.WriteString(quoted[1 : len(quoted)-1])
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// joiner holds the parts of some emoji together.
const joiner = '\u200d'

func isControl(r rune) bool {
	return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp) && r != joiner
}

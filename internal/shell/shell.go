// Package shell quotes words for a POSIX shell, in scripts and in commands that people copy.
package shell

import (
	"strings"
	"unicode"
)

// Quote makes one word of any text. It always adds quotes.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// Word quotes a text only if a shell would not read it as that one word.
func Word(text string) string {
	if text == "" || strings.ContainsFunc(text, isSpecial) {
		return Quote(text)
	}
	return text
}

// Join returns a line that a shell splits into the same words.
func Join(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Word(word)
	}
	return strings.Join(quoted, " ")
}

func isSpecial(r rune) bool {
	return unicode.IsSpace(r) || unicode.IsControl(r) || strings.ContainsRune("'\"`$&|;<>()*?[]{}#~!\\", r)
}

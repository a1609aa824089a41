// This file hides the tokens of links and invitations in what operators read and pass on:
// logs and the ledger. Whoever knows a token can use it.
//
// It goes by the path before a token, so it also hides one that is mistyped, or quoted in another
// URL.

package inflight

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const name = "honeyant"

var (
	slashes = anyEncoding("/") + "+"
	token   = regexp.MustCompile(anyEncoding("."+name) + slashes +
		"(?:" + anyEncoding("link") + "|" + anyEncoding("invitation") + ")" + slashes + `([\w%-]+)`)
)

// anyEncoding returns a pattern for text in which any byte may be percent-encoded. Doors take such
// a path like the plain one, and logs have it as it was sent.
func anyEncoding(text string) (pattern string) {
	for _, c := range text {
		pattern += fmt.Sprintf("(?:%s|%%(?i:%x))", regexp.QuoteMeta(string(c)), c)
	}
	return pattern
}

// signs spare most texts the pattern: each match has one of them.
var signs = []string{name + "/", name + "%", "%6", "%7"}

// OverwriteTokens puts stars in the place of each token in text.
func OverwriteTokens(text []byte) {
	if !slices.ContainsFunc(signs, func(sign string) bool { return bytes.Contains(text, []byte(sign)) }) {
		return
	}
	for _, at := range token.FindAllSubmatchIndex(text, -1) {
		for i := at[2]; i < at[3]; i++ {
			text[i] = '*'
		}
	}
}

// HideTokens returns text without its tokens.
func HideTokens(text string) string {
	if !slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(text, sign) }) {
		return text
	}
	hidden := []byte(text)
	OverwriteTokens(hidden)
	return string(hidden)
}

// Browsers take a download's name from filename*, and curl only from filename, whose bytes it uses
// without decoding them. Invariant: the header is well-formed, and no name adds to its parameters.

package served

import (
	"net/url"
	"strings"
	"unicode"
)

// Disposition returns the Content-Disposition that saves a file under name. how is "inline" or
// "attachment".
func Disposition(how, name string) string {
	encoded := strings.ReplaceAll(url.QueryEscape(name), "+", "%20")
	if encoded == name {
		return how + "; filename=" + name
	}
	// A browser has read the exact name before it meets the one for curl.
	return how + "; filename*=utf-8''" + encoded + "; filename=" + literal(name)
}

// literal quotes a name without escapes, since curl drops all up to the last backslash.
func literal(name string) string {
	name = strings.Map(func(r rune) rune {
		if r == '\\' || unicode.IsControl(r) {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(name, "_"))
	return `"` + strings.ReplaceAll(name, `"`, "'") + `"`
}

// This file builds the Content-Disposition header, with filename* for browsers and filename for
// curl, which does not decode it. No name can break the header or add a parameter.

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

package parse

import (
	"encoding/hex"
	"fmt"
	"strings"
	"unicode/utf8"
)

// EscapePath lets a path that is not UTF-8 pass through JSON, which would change it. Each such byte
// becomes a NUL, which no path has, and two hex digits.
func EscapePath(path string) string {
	var b strings.Builder
	for len(path) > 0 {
		r, n := utf8.DecodeRuneInString(path)
		if r == utf8.RuneError && n == 1 {
			fmt.Fprintf(&b, "\x00%02x", path[0])
		} else {
			b.WriteString(path[:n])
		}
		path = path[n:]
	}
	return b.String()
}

// UnescapePath undoes EscapePath. It never makes a slash or a dot.
func UnescapePath(path string) string {
	if !strings.Contains(path, "\x00") {
		return path
	}
	parts := strings.Split(path, "\x00")
	for n, part := range parts[1:] {
		if c, err := hex.DecodeString(part[:min(2, len(part))]); err == nil && len(c) == 1 && c[0] >= utf8.RuneSelf {
			parts[n+1] = string(c) + part[2:]
		} else {
			parts[n+1] = "\x00" + part
		}
	}
	return strings.Join(parts, "")
}

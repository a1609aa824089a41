package trash

import "github.com/honeyant/honeyant/internal/parse"

// Escape lets a path that is not UTF-8 pass through JSON. All methods of Bin take escaped paths.
func Escape(path string) string { return parse.EscapePath(path) }

// Unescape undoes Escape. It never makes a slash or a dot.
func Unescape(path string) string { return parse.UnescapePath(path) }

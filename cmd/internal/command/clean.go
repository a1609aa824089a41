package command

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/parse"
)

// Clean escapes what would steer a terminal: escape codes, newlines and direction marks.
func Clean(s string) string { return parse.Clean(s) }

// Printf prints whole lines of prose. String arguments are cleaned, and lines are wrapped to the
// window.
func Printf(w io.Writer, format string, args ...any) {
	for line := range strings.Lines(fmt.Sprintf(format, cleanAll(args)...)) {
		if width := Width(w); width > 0 {
			line = wrap(strings.TrimSuffix(line, "\n"), width)
		}
		io.WriteString(w, line)
	}
}

func cleanAll(args []any) []any {
	args = slices.Clone(args)
	for i, arg := range args {
		if s, ok := arg.(string); ok {
			args[i] = Clean(s)
		}
	}
	return args
}

// cleanLines is Clean for a text of several lines.
func cleanLines(s string) string {
	lines := strings.Split(s, "\n")
	for i, line := range lines {
		lines[i] = Clean(line)
	}
	return strings.Join(lines, "\n")
}

const red, plain = string(Bad), string(Plain)

// Red is a cell of PrintTable that stands out on a terminal.
func Red(s string) string { return red + s + plain }

func cleanCell(s string) string {
	if inner, ok := strings.CutPrefix(s, red); ok {
		if inner, ok := strings.CutSuffix(inner, plain); ok {
			return red + Clean(inner) + plain
		}
	}
	return Clean(s)
}

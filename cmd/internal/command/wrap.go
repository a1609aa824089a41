package command

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// helpWidth returns the width of help, also in a pipe: that usually leads to a pager.
func helpWidth(w io.Writer) int { return min(cmp.Or(Width(w), 80), textWidth) }

// printHelp is cobra's help, fitted to the window. Examples are not wrapped, so that they can be
// copied.
func printHelp(c *cobra.Command, _ []string) {
	w := c.OutOrStdout()
	width := helpWidth(w)
	fmt.Fprintln(w, reflow(cmp.Or(c.Long, c.Short), width))
	examples := false
	for line := range strings.Lines(c.UsageString()) {
		line = strings.TrimRight(line, "\n")
		if examples = line == "Examples:" || examples && line != ""; examples {
			fmt.Fprint(w, example(line, width))
		} else {
			fmt.Fprint(w, wrap(line, width))
		}
	}
}

// example moves the comment of a long example onto a line of its own.
func example(line string, width int) string {
	if code, comment, ok := strings.Cut(line, " # "); ok && columns(line) > width {
		return "  # " + comment + "\n" + strings.TrimRight(code, " ") + "\n"
	}
	return line + "\n"
}

// reflow fills the paragraphs of s. Indented lines are list items and are wrapped one by one.
func reflow(s string, width int) string {
	var lines []string
	prose := func(line string) bool { return line != "" && line[0] != ' ' }
	for line := range strings.SplitSeq(strings.TrimRight(s, "\n"), "\n") {
		if last := len(lines) - 1; last >= 0 && prose(lines[last]) && prose(line) {
			lines[last] += " " + line
		} else {
			lines = append(lines, line)
		}
	}
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(wrap(line, width))
	}
	return b.String()
}

// itemHead matches the indentation and the term of a list item: `  --flag value   `.
var itemHead = lazyregexp.New(`^ +(\S+( \S+){0,2}  +)?`)

// wrap breaks a line between words. A list item continues below its description.
func wrap(line string, width int) string {
	if columns(line) <= width {
		return line + "\n"
	}
	head := itemHead.FindString(line)
	return fill(head, line[len(head):], width)
}

// fill breaks s into lines, the first after head and the others after as many spaces. A width of 0
// is unlimited.
func fill(head, s string, width int) string {
	var b strings.Builder
	line, empty := head, true
	for word := range strings.FieldsSeq(s) {
		if !empty && width > 0 && columns(line)+1+columns(word) > width {
			b.WriteString(line + "\n")
			line, empty = strings.Repeat(" ", columns(head)), true
		}
		if !empty {
			line += " "
		}
		line, empty = line+word, false
	}
	return b.String() + strings.TrimRight(line, " ") + "\n"
}

func columns(s string) int { return text.StringWidthWithoutEscSequences(s) }

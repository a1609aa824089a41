package commandtest

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/internal/manual/manualtest"
)

// Reference checks that the page at path holds the help of all visible commands.
func Reference(t *testing.T, root *cobra.Command, path string) {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "# Commands of %s\n\n`%[1]s COMMAND --help` prints the same texts.\n\n| command | purpose |\n|---|---|\n", root.Name())
	root.InitDefaultHelpCmd()
	for _, c := range root.Commands() {
		if !c.Hidden {
			fmt.Fprintf(&b, "| [%s](#%s-%[1]s) | %[3]s |\n", c.Name(), root.Name(), manualtest.Cell(c.Short))
		}
	}
	b.WriteString("\n| exit code | meaning |\n|---|---|\n| 0 | success |\n| 1 | the command failed, or found a problem |\n" +
		"| 2 | wrong usage or not allowed; nothing was changed |\n| 3 | the daemon or a machine did not answer |\n")
	describe(&b, root)
	manualtest.Current(t, path, "the help texts", b.String())
}

func describe(b *strings.Builder, c *cobra.Command) {
	const width = 100
	level := "##"
	if c.HasParent() && c.Parent().HasParent() {
		level = "###"
	}
	flags := c.LocalFlags().FlagUsagesWrapped(width)
	fmt.Fprintf(b, "\n%s %s\n\n%s\n\n```text\nUsage: %s\n", level, c.CommandPath(), prose(cmp.Or(c.Long, c.Short+".")), c.UseLine())
	if flags != "" {
		fmt.Fprintf(b, "\nFlags:\n%s", flags)
	}
	if c.Example != "" {
		fmt.Fprintf(b, "\nExamples:\n%s\n", c.Example)
	}
	b.WriteString("```\n")
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			describe(b, sub)
		}
	}
}

// prose converts help text to Markdown. Paragraphs with indented lines keep their layout.
func prose(text string) string {
	paragraphs := strings.Split(strings.Trim(text, "\n"), "\n\n")
	for i, p := range paragraphs {
		if strings.Contains("\n"+p, "\n  ") {
			paragraphs[i] = "```text\n" + p + "\n```"
		} else {
			paragraphs[i] = strings.NewReplacer("<", "&lt;", "*", `\*`).Replace(p)
		}
	}
	return strings.Join(paragraphs, "\n\n")
}

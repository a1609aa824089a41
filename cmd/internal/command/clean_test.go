package command_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestNamesDoNotSteerTheTerminal(t *testing.T) {
	for in, want := range map[string]string{
		"bees":                       "bees",
		"Übung 蜂蜜 🧑‍🌾":               "Übung 蜂蜜 🧑‍🌾",
		"a\x1b[31mred\nOK":           `a\x1b[31mred\nOK`,
		"txt\u202egnp.exe":           `txt\u202egnp.exe`,
		"tab\tbell\x07 nel\u0085":    `tab\tbell\a nel\u0085`,
		"broken \xff\xfe":            `broken \xff\xfe`,
		"honest replacement \uFFFD.": "honest replacement \uFFFD.",
	} {
		if got := command.Clean(in); got != want {
			t.Errorf("%q: %s, want %s", in, got, want)
		}
	}
	var out strings.Builder
	command.PrintTable(&out, []string{"name"}, [][]string{{"x\x1b[2Jy\nz"}, {command.Red("a\x1b[0mb")}})
	if want := "name\nx\\x1b[2Jy\\nz\n\x1b[31ma\\x1b[0mb\x1b[0m\n"; out.String() != want {
		t.Errorf("%q, want %q", out.String(), want)
	}
}

func TestPrintfCleansArgumentsAndWraps(t *testing.T) {
	t.Setenv("COLUMNS", "20")
	var out strings.Builder
	command.Printf(&out, "  %s is in snapshot %d\n", "a\nb\x1b", 7)
	if want := "  a\\nb\\x1b is in\n  snapshot 7\n"; out.String() != want {
		t.Errorf("%q", &out)
	}
}

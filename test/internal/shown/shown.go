// This file checks that commands print what a page of the manual shows. A run is a console block
// whose lines begin with "$ " or with "web1# " to "web3# ". Each shown line must be printed, in
// order. Only figures may differ, and "..." stands for any text.

// Package shown compares the runs that a page of the manual shows with real ones.
package shown

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	consoleBlock = regexp.MustCompile("(?ms)^```console\n(.*?)^```")
	prompt       = regexp.MustCompile(`^(?:\$|web([1-3])#) (.*)`)
	figures      = regexp.MustCompile(`(\d+([.,]\d+)*( ?([KMGT]i?B|B|ms|s|m|h|d|seconds?|minutes?)\b)?)+|\b(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)(uary|ruary|ch|il|e|y|ust|tember|ober|ember)?\b`)
)

// Run is one command of a page, with its output.
type Run struct {
	Machine int // 0 is the person's
	Command string
	Output  []string
}

// Runs returns those of a page's text.
func Runs(page string) (all []Run) {
	for _, block := range consoleBlock.FindAllStringSubmatch(page, -1) {
		if !prompt.MatchString(block[1]) {
			continue
		}
		for line := range strings.Lines(block[1]) {
			line = strings.TrimRight(line, "\n")
			found := prompt.FindStringSubmatch(line)
			switch {
			case found == nil:
				last := &all[len(all)-1]
				last.Output = append(last.Output, line)
			case found[1] == "":
				all = append(all, Run{Command: found[2]})
			default:
				all = append(all, Run{Machine: int(found[1][0] - '0'), Command: found[2]})
			}
		}
	}
	return all
}

func withoutFigures(text string) string {
	return strings.Join(strings.Fields(figures.ReplaceAllString(text, "N")), " ")
}

// Missing returns the first text of the page that the command has not printed, or "".
func (r Run) Missing(printed string) string {
	rest := withoutFigures(printed)
	for _, line := range r.Output {
		for piece := range strings.SplitSeq(line, "...") {
			_, after, found := strings.Cut(rest, withoutFigures(piece))
			if !found {
				return piece
			}
			rest = after
		}
	}
	return ""
}

// Type gives each run of the page in a file to enter, and compares what that returns.
func Type(t testing.TB, file string, enter func(Run) (printed string)) {
	t.Helper()
	page, err := os.ReadFile(file)
	runs := Runs(string(page))
	if len(runs) == 0 {
		t.Fatalf("%s shows no run: %v", file, err)
	}
	for _, r := range runs {
		printed := enter(r)
		if piece := r.Missing(printed); piece != "" {
			t.Errorf("%s does not print %q, but:\n%s", r.Command, piece, printed)
		} else {
			t.Logf("%s\n%s", r.Command, printed)
		}
	}
}

// Package console has what the packages of cmd/internal share: the way to the daemon, the
// progress of long work, and the forms of lines and lists.
//
// Invariant: progress goes to standard error, so that scripts can read standard output.
package console

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// Console is where a command runs.
type Console struct {
	Dir  string // of this machine's node, which may not exist
	JSON bool
}

// Client returns the way to this machine's daemon.
func (c Console) Client() *api.Client { return api.NewClient(c.Dir) }

// Seconds converts a time as the daemon's answers have it.
func Seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// Line prints a fact after its name.
func Line(w io.Writer, name, format string, args ...any) {
	command.PrintText(w, fmt.Sprintf("%-8s", name), fmt.Sprintf(format, args...))
}

// CountText returns how many files and directories there are.
func CountText(n uint64) string {
	if n == 1 {
		return "1 file or directory"
	}
	return fmt.Sprintf("%d files and directories", n)
}

// shownPaths is how many paths of a list are printed for people; --json has all.
const shownPaths = 20

// PrintPaths prints the first of the lines that are known of a list.
func PrintPaths(total uint64, known int, line func(n int) string) {
	known = min(known, shownPaths)
	for n := range known {
		command.Printf(os.Stdout, "  %s\n", command.Clean(line(n)))
	}
	if total > uint64(known) {
		fmt.Printf("  and %d more\n", total-uint64(known))
	}
}

// PrintSteps does not wrap the commands: people copy them.
func PrintSteps(w io.Writer, title string, steps []api.Step) {
	if len(steps) > 0 {
		fmt.Fprintf(w, "\n%s\n", title)
	}
	for _, s := range steps {
		command.PrintText(w, "* ", command.Clean(s.What))
		if s.Command != "" {
			fmt.Fprintf(w, "    %s\n", s.Command)
		}
	}
}

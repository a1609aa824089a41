// A program that keeps crashing is usually starting again when its log is read. So the end of the
// log shows a start, and not the cause.
//
// Invariant: the lines keep their order, and none between them is left out.

package remote

import (
	"regexp"
	"slices"
)

var (
	// Compose says that of a container, and the runner of its command.
	exitLine = regexp.MustCompile(`exited with code (\d+)`)
	// Those of a success, and of the signals with which a service is stopped.
	harmlessCodes = []string{"0", "130", "137", "143"}
)

// LastWords returns the lines that end with the last crash, or else the last ones.
func (l *Log) LastWords(most int) []Line {
	end := len(l.Lines)
	for i, line := range l.Lines {
		exit := exitLine.FindStringSubmatch(line.Text)
		if exit != nil && !slices.Contains(harmlessCodes, exit[1]) {
			end = i + 1
		}
	}
	return l.Lines[max(0, end-most):end]
}

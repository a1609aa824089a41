// This file marks the lines of an image's build, which share a log with the live release's.

package supervisor

import (
	"bytes"
	"fmt"
	"os/exec"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
)

// longestBuildLine bounds what waits for the end of its line, such as a progress bar.
const longestBuildLine = 8 << 10

// runLogged takes both outputs, since the builders differ in which they use.
func (w *workshop) runLogged(cmd *exec.Cmd) error {
	say := w.output
	if say == nil {
		say = func(line string) { fmt.Println(spec.ImageBuildMark(w.release.Number) + line) }
		defer w.Say(spec.ImageBuildEndLine(w.release.Number))
	}
	stdout, stderr := &wholeLines{say: say}, &wholeLines{say: say}
	cmd.Stdout, cmd.Stderr = stdout, stderr
	err := compose.Run(cmd)
	stdout.flush()
	stderr.flush()
	return err
}

// wholeLines writes only whole lines, so two of them can share a file.
type wholeLines struct {
	say  func(line string)
	rest []byte
}

// Write never fails, since a build must not end for the lack of a log.
func (m *wholeLines) Write(text []byte) (int, error) {
	for piece := range bytes.Lines(text) {
		m.rest = append(m.rest, piece...)
		if piece[len(piece)-1] == '\n' || len(m.rest) > longestBuildLine {
			m.flush()
		}
	}
	return len(text), nil
}

func (m *wholeLines) flush() {
	line := bytes.TrimRight(m.rest, " \r\n")
	line = line[bytes.LastIndexByte(line, '\r')+1:] // a terminal would have overwritten the rest
	if len(line) > 0 {
		m.say(string(line))
	}
	m.rest = m.rest[:0]
}

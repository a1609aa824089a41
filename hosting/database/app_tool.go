// This file runs the database servers' own clients. They get no password as an argument, read none
// of the machine's settings, and end with this process.

package database

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	// toolEndDeadline is how long a program may take to end, once it is told to.
	toolEndDeadline = 20 * time.Second
	// shownToolOutput is how many bytes of a program's last words an error has.
	shownToolOutput = 600
)

// tool is a program with its arguments, and the variables that it gets.
type tool struct{ line, env []string }

func (t tool) with(more ...string) tool {
	t.line = append(t.line[:len(t.line):len(t.line)], more...)
	return t
}

func (t tool) command(ctx context.Context, said *lastWords) *exec.Cmd {
	cmd := exec.CommandContext(ctx, t.line[0], t.line[1:]...)
	cmd.Dir = "/"
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C"}, t.env...)
	cmd.Stderr = said
	cmd.WaitDelay = toolEndDeadline
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (t tool) run(ctx context.Context, in io.Reader, out io.Writer) error {
	var said lastWords
	cmd := t.command(ctx, &said)
	cmd.Stdin, cmd.Stdout = in, out
	err := cmd.Run()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(t.line[0]), err, &said)
	}
	return nil
}

// ask returns the output for an input, without its last line break.
func (t tool) ask(ctx context.Context, input string) (string, error) {
	var out bytes.Buffer
	err := t.run(ctx, strings.NewReader(input), &out)
	return strings.TrimSuffix(out.String(), "\n"), err
}

func (t tool) tell(ctx context.Context, input string) error {
	return t.run(ctx, strings.NewReader(input), nil)
}

// lastWords keeps the end of an output, which may quote a row of any size.
type lastWords struct{ text []byte }

func (w *lastWords) Write(p []byte) (int, error) {
	w.text = append(w.text, p[max(0, len(p)-shownToolOutput):]...)
	w.text = w.text[max(0, len(w.text)-shownToolOutput):]
	return len(p), nil
}

func (w *lastWords) String() string { return strings.Join(strings.Fields(string(w.text)), " ") }

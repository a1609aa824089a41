// Package sqlshell drives sqlite3 or psql through a pipe: one connection that outlives errors.
package sqlshell

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"strings"
)

// Shell is a running program that reads statements.
type Shell struct {
	cmd  *exec.Cmd
	in   io.WriteCloser
	out  *bufio.Reader
	echo string
	err  error // of the start
}

// Start runs cmd. echo is its command that prints a word. If the start fails, so does each Ask.
func Start(cmd *exec.Cmd, echo string) *Shell {
	s := &Shell{cmd: cmd, echo: echo}
	s.in, _ = cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	cmd.Stderr, s.out = cmd.Stdout, bufio.NewReader(out)
	s.err = cmd.Start()
	return s
}

// Ask returns what the statements print, errors included.
func (s *Shell) Ask(sql string) (answer string, err error) {
	const mark = "end-of-answer\n"
	fmt.Fprintf(s.in, "%s\n%s %s", sql, s.echo, mark)
	for err = s.err; err == nil && !strings.HasSuffix(answer, mark); {
		var line string
		line, err = s.out.ReadString('\n')
		answer += line
	}
	if err != nil {
		return "", fmt.Errorf("%s ended: %w: %.300s", s.cmd.Args[0], err, answer)
	}
	return strings.TrimSpace(strings.TrimSuffix(answer, mark)), nil
}

// Expect runs statements that must print want.
func (s *Shell) Expect(sql, want string) error {
	answer, err := s.Ask(sql)
	if err == nil && answer != want {
		err = fmt.Errorf("%.300s", answer)
	}
	return err
}

// Quit ends the input, and waits for the program. It is safe after a start that has failed.
func (s *Shell) Quit() {
	s.in.Close()
	s.cmd.Wait()
}

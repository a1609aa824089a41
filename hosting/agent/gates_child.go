// This file runs work on the mount in child processes, since a daemon must not wait for its own
// mount. A child ends with its daemon, and may be killed at any point.

package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Children starts those of one daemon.
type Children struct {
	NodeDir string
	Mount   func() string // "" if there is none
	// Scope is true under systemd. After a crash the child may wait for the next daemon, and
	// systemd would not start that one while the unit has a process left.
	Scope bool
	Log   *slog.Logger
}

// task is what a child reads from its input. The input's end tells it to stop.
type task[T any] struct {
	Mount string `json:"mount"`
	Order T      `json:"order"`
}

// Run starts this program with an argument that leads to ServeChild, and returns its output.
func (in Children) Run(ctx context.Context, argument, purpose string, order any) (string, error) {
	mount := in.Mount()
	if mount == "" {
		return "", errors.New("the colony is not mounted; run there: honeyant mount /srv/colony")
	}
	line := []string{proc.Of(os.Getpid()).Program(), "--dir", in.NodeDir, argument}
	if in.Scope {
		line = append([]string{"systemd-run", "--scope", "--quiet", "--collect", "--description=Honeyant: " + purpose, "--"}, line...)
	}
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = []string{} // without the daemon's NOTIFY_SOCKET
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	input, err := cmd.StdinPipe()
	if err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	_ = json.NewEncoder(input).Encode(task[any]{mount, order}) // if it has ended, it says why
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err = <-ended:
	case <-ctx.Done():
		_ = cmd.Process.Kill() // the next holder of the lock goes on from any point
		return "", ctx.Err()
	}
	if text := strings.TrimSpace(said.String()); err != nil && text != "" {
		err = fmt.Errorf("%.500s", strings.TrimPrefix(text, "honeyant: "))
	}
	return out.String(), err
}

// ServeChild is the child. Its caller must exit when it returns.
func ServeChild[T any](input io.Reader, work func(mount string, order T) error) error {
	var t task[T]
	if err := json.NewDecoder(input).Decode(&t); err != nil {
		return fmt.Errorf("only the daemon starts this: %w", err)
	}
	ended := make(chan error, 2)
	go func() { ended <- work(t.Mount, t.Order) }()
	go func() {
		_, _ = io.Copy(io.Discard, input) // an error is an end too
		ended <- errors.New("the daemon has ended")
	}()
	return <-ended
}

package localcluster

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

//go:embed sweep.sh
var sweepScript string

// guard starts the shell that removes the colony when sweep is called or this process is gone.
func (c *Colony) guard() (sweep func() error, err error) {
	cmd := exec.Command("sh", "-c", sweepScript, "sweep", c.Dir, os.Getenv("HONEYANT_KEEP"))
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Setsid: true}
	var errs bytes.Buffer
	cmd.Stderr = &errs
	pipe, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return func() error {
		fmt.Fprintln(pipe, "end")
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("%w: %s", err, &errs)
		}
		return nil
	}, cmd.Start()
}

// note tells the sweep of a process group.
func (c *Colony) note(p *Process) error {
	f, err := os.OpenFile(filepath.Join(c.Dir, "groups"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, p.Pid(), p.born)
	return errors.Join(err, f.Close())
}

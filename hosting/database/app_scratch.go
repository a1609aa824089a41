// This file extracts one database from a snapshot by starting a scratch server on a copy. That
// server has no port, and writes only to its copy, its socket and its temporary directory.

package database

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const (
	// recoveryDeadline bounds the start of a scratch server.
	recoveryDeadline = 30 * time.Minute
	// crashDeadline is how long a server takes to end after it has dropped its clients.
	crashDeadline = 3 * pace
	pace          = 100 * time.Millisecond
)

// scratchData returns the program for the copy, and where that has its data.
func (j *job) scratchData(ctx context.Context) (program, data string, err error) {
	program, data, err = j.recipe.Installed(ctx, j.scratch)
	if err != nil {
		return "", "", err
	}
	return program, data, checkNoLinks(data)
}

func checkNoLinks(data string) error {
	return filepath.WalkDir(data, func(path string, d fs.DirEntry, err error) error {
		if err == nil && (d.Type() == fs.ModeSymlink || filepath.Ext(path) == ".isl") {
			return fmt.Errorf("%s leads out of the snapshot, perhaps to files of the running server", path)
		}
		return err
	})
}

// withScratch calls use while a server runs, once its client gets an answer. The signal ends the
// server at once. There is one at a time, since each takes memory.
func (j *job) withScratch(ctx context.Context, server tool, end syscall.Signal, client tool, use func() error) error {
	release, err := j.lock(ctx, "scratch")
	if err != nil {
		return err
	}
	defer release()
	temp, err := os.MkdirTemp("/var/tmp", "honeyant-scratch-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	server.env = append(server.env, OwnTemp(temp))
	running, stop := context.WithCancel(ctx)
	defer stop()
	var said lastWords
	cmd := server.command(running, &said)
	cmd.SysProcAttr.Pdeathsig = end
	cmd.Cancel = func() error { return cmd.Process.Signal(end) }
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // its words say more
		close(ended)
	}()
	defer func() {
		stop()
		<-ended
	}()
	late := time.After(recoveryDeadline)
	for {
		err := client.tell(ctx, "select 1;")
		if err == nil {
			return j.explain(use(), ended, &said)
		}
		select {
		case <-ended:
			return fmt.Errorf("%s does not start on %s: %s", j.recipe.Title, j.startsOn, &said)
		case <-late:
			return fmt.Errorf("%s does not answer on %s: %w", j.recipe.Title, j.startsOn, err)
		case <-time.After(pace):
		}
	}
}

// explain adds the last words of a scratch server that has ended under its client.
func (j *job) explain(err error, ended <-chan struct{}, said *lastWords) error {
	if err == nil {
		return nil
	}
	select {
	case <-ended:
		return fmt.Errorf("%w. %s has ended on %s: %s", err, j.recipe.Title, j.startsOn, said)
	case <-time.After(crashDeadline):
		return err
	}
}

// dumpFile is opened anew by each reader. A copy is renamed before it is removed, so a dump that
// can be opened was made of a whole copy.
func (j *job) dumpFile() string { return filepath.Join(j.scratch, j.original().name+".dump") }

// dump lets write fill dumpFile.
func (j *job) dump(write func(io.Writer) error) error {
	return writeSynced(j.dumpFile(), os.O_EXCL, write)
}

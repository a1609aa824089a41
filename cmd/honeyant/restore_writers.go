//go:build linux && !desk

// This file finds programs that have a file open for writing, whose writes a restore would lose. It
// searches the path only if some machine has such a file.

package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// closeDelay lets the kernel report a file that was just closed.
	closeDelay = time.Second
	// namedWriters keeps the list of files short.
	namedWriters = 5
)

// lossToWriters names the files at or below a path that programs have open for writing.
func lossToWriters(ctx context.Context, call daemonCall, target string) ([]string, error) {
	files, err := writtenFiles(ctx, call, target)
	if err != nil || len(files) == 0 {
		return nil, err
	}
	if err := wait.For(ctx, closeDelay); err != nil {
		return nil, err
	}
	files, err = writtenFiles(ctx, call, target)
	if err != nil || len(files) == 0 {
		return nil, err
	}
	return append([]string{"Programs have files open for writing, and would lose their later writes. Stop those programs first:"}, files...), nil
}

func writtenFiles(ctx context.Context, call daemonCall, target string) (lines []string, _ error) {
	var writers []handlers.Writer
	err := handlers.WritersLsMethod.Query(ctx, call, &writers)
	if errors.Is(err, honeyant.Unsupported) { // a daemon of 0.8.0 cannot tell
		return nil, nil
	}
	if err != nil || len(writers) == 0 {
		return nil, err
	}
	machines := map[uint64][]string{}
	for _, w := range writers {
		for _, ino := range w.Inodes {
			machines[uint64(ino)] = append(machines[uint64(ino)], w.Machine)
		}
	}
	err = filepath.Walk(target, func(file string, info fs.FileInfo, err error) error {
		switch {
		case len(lines) == namedWriters:
			return fs.SkipAll
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENAMETOOLONG): // no program opens it by this path
			return nil
		case err != nil: // --force must remain a way to replace what is damaged
			lines = append(lines, command.Clean("  perhaps more: "+err.Error()))
			return nil
		}
		if on := machines[info.Sys().(*syscall.Stat_t).Ino]; on != nil {
			lines = append(lines, command.Clean(fmt.Sprintf("  %s, on %s", file, listed(on))))
		}
		return ctx.Err()
	})
	return lines, err
}

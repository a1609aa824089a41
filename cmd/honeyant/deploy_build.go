//go:build linux && !desk

// This file connects a command to the builds on its machine, and defines their first process.

package main

import (
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/build"
)

func newInBuild() *cobra.Command {
	return &cobra.Command{
		Use: build.Argument, Short: "Run an application's build in its sandbox; honeyant deploy starts this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant " + build.Argument,
		RunE: func(*cobra.Command, []string) error {
			code, err := build.Enter()
			if err != nil || code == 0 {
				return err
			}
			return command.Silent(code)
		},
	}
}

// hasLostReader reports whether nobody reads standard error any more. Over ssh, that is the only
// sign of a Ctrl-C.
func hasLostReader() bool {
	fds := []unix.PollFd{{Fd: int32(unix.Stderr)}}
	n, err := unix.Poll(fds, 0)
	return err == nil && n > 0 && fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}

//go:build linux && !desk

// This file connects a command to the builds on its machine, and defines their first process.

package main

import (
	"errors"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/build"
	"github.com/honeyant/honeyant/hosting/controller"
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

// hasLostReader reports whether nobody reads the output or the errors any more. Over ssh, that is
// the sign of a Ctrl-C. While a shared connection lasts, sshd closes only the output.
func hasLostReader() bool { return lacksReader(unix.Stdout) || lacksReader(unix.Stderr) }

func lacksReader(fd int) bool {
	fds := []unix.PollFd{{Fd: int32(fd)}}
	n, err := unix.Poll(fds, 0)
	return err == nil && n > 0 && fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}

// stopWaiting wraps a controller.Client.Waiting. A slow trial can last half an hour, and a command
// that nobody watches must not keep the next one from mending the application for so long.
func stopWaiting(waiting func() error, isAbandoned func() bool) func() error {
	var since time.Time
	return func() error {
		if since.IsZero() {
			since = time.Now()
		}
		if time.Since(since) > controller.ServiceTrial && isAbandoned() {
			return errors.New("interrupted")
		}
		return waiting()
	}
}

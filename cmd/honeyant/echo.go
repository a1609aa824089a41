//go:build linux && !desk

package main

import (
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/host/inotify"
	"github.com/honeyant/honeyant/internal/host/memcap"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// newEcho returns the process that raises inotify events. The daemon starts it.
func newEcho() *cobra.Command {
	return &cobra.Command{
		Use: "echo", Short: "raise inotify events for changes made on other machines; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Long:    "Makes the system calls that the daemon sends it. The daemon answers them without changing anything.",
		Example: "  honeyant echo",
		RunE: func(cmd *cobra.Command, _ []string) error {
			memcap.ReleaseText()
			return inotify.Serve(cmd.Context(), os.Stdin, os.Stdout)
		},
	}
}

// echoCommand runs the daemon's own program, even if an upgrade has replaced its file. Under
// systemd it gets a scope of its own: after a crash it may wait for the next daemon, and systemd
// would not start that one while the unit has a process left.
func echoCommand() *exec.Cmd {
	c := exec.Command(proc.Of(os.Getpid()).Program(), "echo")
	if dist.Manager() == "systemd" {
		c = exec.Command("systemd-run", "--scope", "--quiet", "--collect", "--description=Honeyant: raises inotify events", "--", c.Path, "echo")
	} else {
		c.Args[0] = "honeyant"
	}
	for _, setting := range os.Environ() {
		if !strings.HasPrefix(setting, "NOTIFY_SOCKET=") { // it does not speak for the unit
			c.Env = append(c.Env, setting)
		}
	}
	c.Env = append(c.Env, "GOMAXPROCS=1")
	return c
}

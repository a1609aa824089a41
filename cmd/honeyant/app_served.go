//go:build linux && !desk

// This file lets `app ls` notice that `restore` has replaced the code of a static or PHP
// application. A service needs no such check, since each start installs its release.

package main

import (
	"context"
	"io"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/release"
)

const (
	stateReplaced = "files replaced"
	// lookDeadline keeps a mount that waits for a machine from holding up the list.
	lookDeadline = 5 * time.Second
)

// noteReplaced gives l the release that its directory has, or none if that is no longer kept.
func (l *listedApp) noteReplaced(ctx context.Context, mount string, a spec.App, releases []spec.ReleaseRecord) {
	isSite := l.Kind == spec.StaticApp || l.Kind == spec.PHPApp
	if !isSite || mount == "" || l.Release == 0 || l.Release != a.Worked { // else a deploy is still installing
		return
	}
	sum, served := installedRelease(ctx, mount, a.Name), 0
	for _, r := range releases {
		if r.Files == sum && served != l.Release {
			served = r.Number
		}
	}
	if sum != "" && served != l.Release {
		l.Release, l.State = served, stateReplaced
	}
}

// installedRelease returns "" if the directory does not tell.
func installedRelease(ctx context.Context, mount, app string) string {
	found := make(chan string, 1)
	go func() {
		defer close(found)
		tree, err := release.Open(mount, app, 0)
		if err != nil {
			return
		}
		defer tree.Close()
		sum, _ := release.Installed(tree.Dir) // then it is empty
		found <- sum
	}()
	select {
	case sum := <-found:
		return sum
	case <-ctx.Done():
		return ""
	}
}

func showReplaced(w io.Writer, l *listedApp) {
	if l.State == stateReplaced {
		command.Printf(w, "\nThe directory of %s has the files of another release, as after a restore. Its jobs wait, and its next restart brings the newer code back. "+
			"Deploy again, or go back as a whole: %s\n", l.Name, rollbackLine([]string{l.Name}, "TIME"))
	}
}

//go:build linux && !desk

// This file shows the build of a Dockerfile's image, which may run on another machine.

package main

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/remote"
)

// withImageBuild makes a change, and prints the build for its release. If the application is not
// live, the output of its migration has those lines already.
func withImageBuild(ctx context.Context, o *options, a *deploy.Application, next *spec.ReleaseRecord, change func() (deploy.Outcome, error)) (deploy.Outcome, error) {
	if !next.Spec.Dockerfile || a.Live.Service == nil && next.Spec.Migration.Line != "" {
		return change()
	}
	named := spec.Release{App: a.App.Name, Number: a.App.Last + 1}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var following sync.WaitGroup
	following.Go(func() {
		remote.NewClient(o.dir).FollowImageBuild(ctx, named, func(text string) { command.Printf(os.Stderr, "  %s\n", text) })
	})
	out, err := change()
	var lastLines time.Duration
	if err != nil { // they say why, and may still be on their way
		lastLines = 3 * time.Second
	}
	defer time.AfterFunc(lastLines, cancel).Stop()
	following.Wait()
	return out, err
}

//go:build linux && !desk

// This file receives a deploy on a member. If the sender goes away, that ends a build. Otherwise
// the deploy continues, once the files have arrived.

package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/build"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/hosting/source"
)

func newReceive(o *options) *cobra.Command {
	return &cobra.Command{
		Use: receiveCommand, Short: "Take a release from standard input; honeyant deploy starts this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant " + receiveCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
			in, err := source.Receive(os.Stdin, os.Stdout)
			if err != nil {
				return err
			}
			return receiveRelease(cmd.Context(), o, in)
		},
	}
}

// openColony returns what the commands for applications need.
func openColony(ctx context.Context, o *options) (*deploy.Colony, error) {
	call := o.client().Call
	mounts, err := mountPoints(ctx, call)
	switch {
	case err != nil:
		return nil, err
	case len(mounts) == 0:
		return nil, errNotMounted
	case os.Geteuid() != 0:
		return nil, command.Usagef("applications are root's to change; run this with sudo")
	}
	say := func(text string) { sayOnStderr(0)("", text) }
	c := &deploy.Colony{Call: call, Mount: mounts[0], Changes: changeClient(call, mounts[0]), Say: say, Print: compose.App.Print}
	c.Builder = build.Machine{NodeDir: o.dir, Mounts: mounts, IsAbandoned: hasLostReader}
	c.Rows, c.Run = databaseLink{o, c.Mount}, remote.NewClient(o.dir).Run
	c.Level, err = formatLevel(ctx, call)
	return c, err
}

func receiveRelease(ctx context.Context, o *options, in *source.Receiver) error {
	r := &in.Request
	release.SpareMemory(len(r.Manifest.Entries))
	colony, err := openColony(ctx, o)
	if err != nil {
		return err
	}
	if err := o.checkVisitors(ctx, r.Options.Visitors()); err != nil {
		return err
	}
	a, next, err := colony.Begin(ctx, r)
	if unnamed, ok := errors.AsType[source.Unnamed](err); ok && r.MayAnswer {
		in.AskOfIgnored(unnamed)
		return nil
	}
	if undecided, ok := errors.AsType[*source.Undecided](err); ok && r.MayChoose {
		in.TellWays(undecided.Ways)
		return nil
	}
	if err != nil {
		return err
	}
	defer a.Close()
	warnOfRelease(a)
	if r.DryRun {
		return previewRelease(o, a, next, r)
	}
	if err := a.Receive(ctx, next, r, in.Ask); err != nil {
		return err
	}
	r.Manifest = nil // the install may need its memory
	senderHasGone := in.WatchSender()
	a.Builder.IsAbandoned = func() bool { return senderHasGone() || hasLostReader() }
	if r.Database == "" && a.App.Database != nil {
		r.Database = a.App.Database.Recipe
	}
	if r.Database != "" {
		db, err := databaseLink{o, a.Mount}.client().Ensure(ctx, a.App.Name, r.Database)
		if err != nil {
			return err
		}
		a.UseDatabase(next, db)
	}
	var how controller.Request
	if r.Trial != nil {
		how = onTrial(*r.Trial)
	}
	err = tryRelease(ctx, o, a, func() (deploy.Outcome, error) {
		// A migration and the names of visitors have steps that follow the wait.
		if next.Spec.Migration.Line == "" && len(r.Options.Visitors()) == 0 {
			a.Changes.Waiting = stopWaiting(a.Changes.Waiting, a.Builder.IsAbandoned)
		}
		defer showMigration(ctx, o, a, next)()
		return withImageBuild(ctx, o, a, next, func() (deploy.Outcome, error) {
			return deploy.Deploy(ctx, a, next, how, databaseLink{o, a.Mount})
		})
	})
	if err == nil {
		in.TellEntrances(findEntrances(ctx, a))
		err = o.nameAtSites(ctx, r.Options.Visitors(), next.Spec.Sites)
	}
	return err
}

func previewRelease(o *options, a *deploy.Application, next *spec.ReleaseRecord, r *source.Request) error {
	if err := a.Preview(next, r); err != nil {
		return err
	}
	if o.json {
		return command.PrintJSON(os.Stdout, map[string]any{"app": a.App.Name, "dry_run": true, "files": a.Summary})
	}
	// On standard output, ssh could let this line overtake the list of changes.
	a.Say("This was a dry run, so " + a.App.Name + " has not changed.")
	return nil
}

func showNotices(a *deploy.Application) {
	for _, text := range a.Notices {
		printWarning(text)
	}
}

func warnOfRelease(a *deploy.Application) {
	showNotices(a)
	if line := a.Ports.ClosedLine(); line != "" {
		command.PrintText(os.Stderr, "", line)
	}
}

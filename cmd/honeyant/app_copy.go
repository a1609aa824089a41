//go:build linux && !desk

// This file defines `app copy`. A copy that does not work is removed, so that the same command can
// be tried again.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/source"
)

type copyFlags struct {
	deploy.CopyOrder
	envFile string
	trial   time.Duration
	how     controller.Request
}

func appCopy(o *options) *cobra.Command {
	var f copyFlags
	c := &cobra.Command{
		Use: "copy NAME COPY", Short: "Make a staging copy of an application", Args: cobra.ExactArgs(2),
		Long: "Deploys the live release of NAME as the new application COPY, with its own user, port and database. NAME keeps running. " +
			"The copy gets no data and no secrets unless you ask for them, and its jobs and workers are off. A copy that does not work is removed again. See: honeyant help guides/staging",
		Example: "  honeyant app copy shop shop-staging --site staging.example.org\n" +
			"  honeyant app copy shop shop-staging --site staging.example.org --with-data --env-file staging.env",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.read(cmd, args); err != nil {
				return command.Usage(err)
			}
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // it clears up also without its ssh
			return explainInterruptedCopy(cmd, f.run(cmd.Context(), o))
		},
	}
	c.Flags().StringSliceVar(&f.Sites, "site", nil, "a host name of the copy; may be repeated")
	c.Flags().BoolVar(&f.WithData, "with-data", false, "also copy the files that NAME has written, and its database")
	c.Flags().BoolVar(&f.WithSecrets, "with-secrets", false, "also copy the variables, the .env and the files with keys; never the database's password")
	c.Flags().StringVar(&f.envFile, "env-file", "", "give the copy the environment variables in this .env file; - is standard input")
	c.Flags().IntVar(&f.Port, "port", 0, "port on which the copy listens (default: a free one)")
	command.DurationVar(c.Flags(), &f.trial, "trial", usualTrial, "time for which the copy may fail before it is removed; 0 keeps it in any case")
	return c
}

func (f *copyFlags) read(cmd *cobra.Command, args []string) (err error) {
	given := cmd.Flags().Changed
	f.From, f.Name = args[0], args[1]
	if given("port") && (f.Port < 1 || f.Port > spec.MaxServicePort) {
		return fmt.Errorf("--port %d: want 1 to %d", f.Port, spec.MaxServicePort)
	}
	if given("trial") {
		f.how = onTrial(f.trial)
	}
	for i, name := range f.Sites {
		f.Sites[i], err = spec.SiteName(name)
		if err != nil {
			return err
		}
	}
	if given("env-file") {
		f.Env, err = command.Input(func() (map[string]string, error) { return source.ReadEnv(f.envFile) })
	}
	return err
}

func (f *copyFlags) run(ctx context.Context, o *options) error {
	colony, err := openColony(ctx, o)
	if err != nil {
		return err
	}
	link := databaseLink{o, colony.Mount}
	c, err := colony.BeginCopy(ctx, f.CopyOrder, link.client())
	if err != nil {
		return err
	}
	defer c.Close()
	warnOfRelease(c.Application)
	if err := c.Fill(ctx); err != nil {
		return discardCopy(ctx, c, err)
	}
	showNotices(c.Application)
	err = tryRelease(ctx, o, c.Application, func() (deploy.Outcome, error) {
		out, err := f.start(ctx, o, c)
		if err != nil {
			return out, discardCopy(ctx, c, err)
		}
		return out, errors.Join(c.Finish(ctx), admitVisitors(ctx, o, c))
	})
	if err == nil {
		tellOfCopy(c)
	}
	return err
}

// start turns a release that does not work into an error, unless the person wants to keep it.
func (f *copyFlags) start(ctx context.Context, o *options, c *deploy.Copy) (deploy.Outcome, error) {
	began := time.Now()
	stop := showMigration(ctx, o, c.Application, c.Next)
	out, err := deploy.Deploy(ctx, c.Application, c.Next, f.how, databaseLink{o, c.Mount})
	stop()
	if err != nil || f.how.Keep || controller.Works(out.Change) {
		return out, err
	}
	if out.Migrated == nil || out.Migrated.Failure == "" { // else the migration's output stands above
		showLastLines(ctx, o, out.Release, cmp.Or(out.Change.Began, began), out.Change)
	}
	why := "the copy does not work."
	for _, p := range out.Change.Why {
		why += " " + p.Text
	}
	return out, errors.New(why + "\nIf it lacks variables, add --env-file. To keep a copy that does not work, and look into it, add --trial 0")
}

// discardCopy goes on in spite of Ctrl-C.
func discardCopy(ctx context.Context, c *deploy.Copy, cause error) error {
	isGone, err := c.Discard(context.WithoutCancel(ctx))
	switch {
	case err != nil:
		printWarning(fmt.Sprintf("The unfinished copy stays until you run this command again: %v", err))
	case isGone:
		c.Say("Nothing is left of " + c.App.Name + ".")
	}
	return cause
}

// admitVisitors lets those of the login's users into the copy who get into the original.
func admitVisitors(ctx context.Context, o *options, c *deploy.Copy) error {
	var names []string
	for _, name := range c.Next.Spec.Options.Visitors() {
		account, err := o.accounts().Get(ctx, name)
		if err == nil && slices.ContainsFunc(c.OriginalSites(), func(site string) bool { return account.IsMeantAt(spec.SiteID(site)) }) {
			names = append(names, name)
		}
	}
	return o.nameAtSites(ctx, names, c.Next.Spec.Sites)
}

func tellOfCopy(c *deploy.Copy) {
	var resting []string
	for _, j := range c.Jobs {
		resting = append(resting, j.Name)
	}
	for _, w := range offWorkers(c.Next) {
		resting = append(resting, w.Name)
	}
	if len(resting) > 0 {
		c.Say(fmt.Sprintf("Its jobs and workers are off: %s. To start them: %s", spec.Listed(resting), spec.StartJobsCommand(c.App.Name)))
	}
	for _, line := range updateHints(c.App) {
		c.Say(line)
	}
}

// updateHints has both ways, since the colony does not know the settings file.
func updateHints(app spec.App) []string {
	target, isUsual := strings.CutPrefix(app.Name, app.CopyOf+"-")
	if !isUsual {
		target = "TARGET"
	}
	return []string{
		"To update it: honeyant deploy DIR --name " + app.Name,
		"Or, if " + source.SettingsFile + " has a target for it: honeyant deploy DIR --target " + target,
	}
}

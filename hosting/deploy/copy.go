// This file implements `app copy`, a first deploy of another application's live release. The other
// application is only read. The copy's record comes before all else that it gets, and says that it
// is unfinished, so the next try can purge whatever a command has left.

package deploy

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

// CopyOrder is what a person has asked for.
type CopyOrder struct {
	From, Name string
	Sites      []string
	Port       int // 0 for a free one
	Env        map[string]string

	WithData, WithSecrets bool
}

// CopyDatabases gives a copy its database. See database.Client.
type CopyDatabases interface {
	Dropper
	EnsureBeside(ctx context.Context, app string, other *spec.AppDatabase) (*spec.AppDatabase, error)
	Fill(ctx context.Context, db, from *spec.AppDatabase, snapshot string) error
}

// Copy is a new application. After Fill and a Deploy of Next, the caller must Finish or Discard it.
type Copy struct {
	*Application
	Next *spec.ReleaseRecord
	// Jobs has the original's. The copy gets them turned off.
	Jobs []spec.Job

	order     CopyOrder
	databases CopyDatabases
	original  *Application
	from      *release.Tree      // the original's
	files     *manifest.Manifest // of its live release, without what a build has made
	envFile   []byte             // the .env of that release, or nil
	theirEnv  map[string]string  // all that it has, also in a .env
	scrubber  *scrubber
}

// copySource stands for the directory of a copy until a person deploys one.
func copySource(original string) string { return "a copy of " + original }

// isUnfinishedCopy is false once it has worked, or a person has deployed to it.
func isUnfinishedCopy(app spec.App) bool {
	return app.Copying && app.Worked == 0 && app.Source == copySource(app.CopyOf)
}

// BeginCopy checks an order, and takes the name. A refusal leaves nothing behind.
func (c *Colony) BeginCopy(ctx context.Context, order CopyOrder, databases CopyDatabases) (*Copy, error) {
	if !spec.IsAppName(order.Name) {
		return nil, refusal("%q cannot name the copy; use up to 32 small letters, digits and dashes, such as shop-staging", order.Name)
	}
	if err := c.needLevel(feature.Copies, "app copy"); err != nil {
		return nil, err
	}
	if _, err := spec.LoadApp(ctx, c.registry(), order.From); err != nil {
		return nil, err
	}
	if err := c.freeName(ctx, order, databases); err != nil {
		return nil, err
	}
	original, err := c.Open(ctx, order.From)
	if err != nil {
		return nil, err
	}
	cp := &Copy{Application: &Application{Colony: c, App: spec.App{Name: order.Name}}, order: order, databases: databases, original: original}
	for _, step := range []func(context.Context) error{cp.readOriginal, cp.draft, cp.takeName} {
		if err := step(ctx); err != nil {
			cp.Close()
			return nil, err
		}
	}
	return cp, nil
}

// nameIsTaken advises a purge only for a copy of the same original. Any other may be production.
func nameIsTaken(app spec.App, original string) error {
	const taken = "the colony has an application %s already, so nothing was changed. "
	if app.CopyOf == original {
		return refusal(taken+"Choose another name, or first delete that copy with its data: honeyant app rm %[1]s --purge", app.Name)
	}
	return refusal(taken+"For a copy, choose another name. To update %[1]s and keep its data, deploy to it: honeyant deploy DIR --name %[1]s", app.Name)
}

// freeName purges what an earlier try has left, and refuses any other application.
func (c *Colony) freeName(ctx context.Context, order CopyOrder, databases Dropper) error {
	name := order.Name
	app, err := spec.LoadApp(ctx, c.registry(), name)
	switch {
	case errors.Is(err, honeyant.NotExist):
		return nil
	case err != nil:
		return err
	case !isUnfinishedCopy(app):
		return nameIsTaken(app, order.From)
	}
	if purged, err := c.AwaitRemoval(ctx, name, true, databases); purged || err != nil {
		return err
	}
	a, err := c.Open(ctx, name)
	if err != nil {
		return err
	}
	defer a.Close()
	if !isUnfinishedCopy(a.App) { // its command was still at work
		return nameIsTaken(a.App, order.From)
	}
	return purgeCopy(ctx, a, databases)
}

func purgeCopy(ctx context.Context, a *Application, databases Dropper) error {
	a.Say("Removing the unfinished copy " + a.App.Name + "...")
	all, err := a.Belongings(ctx, a.App.Name)
	if err != nil {
		return err
	}
	return a.Purge(ctx, all, databases)
}

func (c *Copy) readOriginal(ctx context.Context) (err error) {
	o := c.original
	if err := o.needLive(); err != nil {
		return err
	}
	c.from, err = o.tree()
	if err != nil {
		return err
	}
	built, err := c.from.Store.Manifest(o.Current.Files)
	if err != nil {
		return fmt.Errorf("cannot copy %s: %w", o.App.Name, err)
	}
	c.files = built.Unbuilt() // a build may have put secrets into its files, so the copy builds anew
	c.Jobs, err = registry.ListJSON[spec.Job](ctx, c.registry(), registry.Jobs+o.App.Name+"/")
	if err != nil {
		return err
	}
	return c.readVariables(ctx)
}

func (c *Copy) takeName(ctx context.Context) (err error) {
	if err := c.lock(ctx); err != nil {
		return err
	}
	if err := c.load(ctx); err != nil {
		return err
	}
	if c.App.Source != "" { // a deploy was quicker
		return nameIsTaken(c.App, c.order.From)
	}
	o := c.original.App
	c.App, err = spec.UpdateApp(ctx, c.registry(), c.order.Name, func(app *spec.App) {
		app.CopyOf, app.Copying, app.Source = o.Name, true, copySource(o.Name)
		app.Roles, app.Exclude = o.Roles, o.Exclude
	})
	c.roles = o.Roles
	return err
}

// Fill gives the copy its user, database, files and jobs, and starts nothing.
func (c *Copy) Fill(ctx context.Context) (err error) {
	c.Notices = nil
	if c.order.WithData {
		err = c.takeMoment(ctx)
	}
	c.releaseOriginal()
	if err != nil {
		return err
	}
	steps := []func(context.Context) error{c.settleCopy, c.translate, c.storeFiles, c.addJobs}
	if c.order.WithData {
		steps = append(steps, c.copyData)
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	c.tellOfSharedLines()
	c.Notices = append(c.Notices, c.scrubber.report(c.order)...)
	return checkEnv(c.Next)
}

// releaseOriginal lets its deploys go on. They never prune the release that was live before them.
func (c *Copy) releaseOriginal() {
	c.original.Close()
	c.original.unlock = nil
}

func (c *Copy) settleCopy(ctx context.Context) error {
	r := &source.Request{Source: c.App.Source, SharedTmp: &c.original.App.SharedTmp}
	if err := c.settle(ctx, c.Next.Spec.Kind, r); err != nil {
		return err
	}
	if c.Next.Spec.Kind == spec.StaticApp {
		return c.giveStaticUser(ctx)
	}
	if c.original.App.Database == nil {
		return nil
	}
	c.Say("Creating its database...")
	db, err := c.databases.EnsureBeside(ctx, c.App.Name, c.original.App.Database)
	if err == nil {
		c.UseDatabase(c.Next, db)
	}
	return err
}

func (c *Copy) addJobs(ctx context.Context) error {
	for _, j := range c.Jobs {
		j.App, j.Off, j.Command = c.App.Name, true, c.scrubber.words(j.Command)
		if err := spec.AddJob(ctx, c.registry(), j); err != nil {
			return err
		}
	}
	return nil
}

// OriginalSites returns the host names of the application that is copied.
func (c *Copy) OriginalSites() []string { return siteNames(c.original.Live) }

// Finish makes the copy an application like any other.
func (c *Copy) Finish(ctx context.Context) error {
	_, err := spec.UpdateApp(ctx, c.registry(), c.App.Name, func(app *spec.App) { app.Copying = false })
	return err
}

// Discard purges the copy, unless it has worked. It reports whether the copy is gone.
func (c *Copy) Discard(ctx context.Context) (bool, error) {
	c.releaseOriginal()
	if err := c.load(ctx); err != nil || !isUnfinishedCopy(c.App) {
		return false, err
	}
	err := purgeCopy(ctx, c.Application, c.databases)
	return err == nil, err
}

// Close lets the next commands for both applications begin.
func (c *Copy) Close() {
	if c.from != nil {
		_ = c.from.Close() // it was only read
	}
	c.releaseOriginal()
	c.Application.Close()
}

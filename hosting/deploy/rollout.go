// Package deploy is the work of `honeyant deploy` and of the commands that change an application.
// Each stores a release, and asks the leader for one change of the application's definitions. The
// files named service_ do the work of `honeyant service`.
//
// Invariant: until that change, nothing that runs is touched. From then on, the colony needs no
// command to finish it or to take it back.
package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/build"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/human"
)

// lockPatience lets another command for the application end, or its machine be found dead.
const lockPatience = 15 * time.Second

// Colony is how a member reaches it.
type Colony struct {
	Call    controller.Call
	Mount   string
	Level   uint32 // of the formats
	Changes *controller.Client
	Say     func(string) // progress
	// Rows completes the snapshots of a database. It may be nil.
	Rows RowSaver
	// Builder runs the builds. A command without one can make only releases that need none.
	Builder build.Machine
	// Run is remote.Client.Run. Only a live migration needs it.
	Run func(context.Context, remote.Command, remote.Streams) (code int, _ error)
	// Print is compose.App.Print. It may be nil.
	Print func(app compose.App, ctx context.Context, dir string) ([]byte, error)
}

func (c *Colony) registry() registry.Client { return registry.Client{Call: c.Call} }

func (c *Colony) needLevel(level uint32, flag string) error {
	if c.Level < level {
		return refusal("%s needs format level %d; upgrade all machines, then run: honeyant upgrade --finish", flag, level)
	}
	return nil
}

// Application is one for which no other command runs until Close.
type Application struct {
	*Colony
	App  spec.App
	Live spec.LiveApp
	// Current is the live release, or else the last good one. It is nil before the first.
	Current *spec.ReleaseRecord
	// Ports are those of the next release.
	Ports ReachablePorts

	// Notices say which of two sources wins in the next release, and what is left out of it.
	Notices []string
	// Summary is what the next release does to the files. Receive and Preview set it.
	Summary *Summary

	choices
	unlock func()

	wasStatic bool // the next release is the first of another kind
	goesBack  bool // the next release is a rollback
	dropsRoot bool // its jobs are to get its own user
	printed   printedProject
	digests   *release.Digests // spare its trees a second reading of each file
	decoded   *release.Decoded // and a second decoding of each manifest
}

// Open returns an application that exists. Errors: NotExist.
func (c *Colony) Open(ctx context.Context, name string) (*Application, error) {
	if _, err := spec.LoadApp(ctx, c.registry(), name); err != nil {
		return nil, err
	}
	a := &Application{Colony: c, App: spec.App{Name: name}}
	if err := checkNoPurge(ctx, a); err != nil {
		return nil, err
	}
	if err := a.lock(ctx); err != nil {
		return nil, err
	}
	if err := a.load(ctx); err != nil {
		a.Close()
		return nil, err
	}
	return a, nil
}

// Close lets the next command begin.
func (a *Application) Close() {
	if a.unlock != nil {
		a.unlock()
	}
}

func (a *Application) notice(format string, args ...any) {
	a.Notices = append(a.Notices, fmt.Sprintf(format, args...))
}

// Dir returns the application's directory on this machine.
func (a *Application) Dir() string { return a.Mount + spec.AppDir(a.App.Name) }

// IsLive reports whether a site or service runs it.
func (a *Application) IsLive() bool { return a.Live.Release.Number != 0 }

func (a *Application) lock(ctx context.Context) (err error) {
	store := a.Mount + spec.StoreDir(a.App.Name)
	if err := makeClosed(store, 0); err != nil {
		return err
	}
	patience, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	a.unlock, err = fsutil.TakeLock(patience, store)
	if errors.Is(err, context.DeadlineExceeded) {
		return a.refuseLocked(ctx, store+fsutil.LockSuffix)
	}
	if err == nil { // a killed command leaves its file, with an old time
		_ = os.Chtimes(store+fsutil.LockSuffix, time.Time{}, time.Now()) // only a message needs it
	}
	return err
}

// refuseLocked says since when the other command has held the lock, and what it waits for.
func (a *Application) refuseLocked(ctx context.Context, lock string) error {
	text := "another command is changing " + a.App.Name
	if info, err := os.Lstat(lock); err == nil {
		text += ", and began " + human.About(max(time.Since(info.ModTime()), 0)) + " ago"
	}
	changes, _ := registry.ListJSON[spec.Change](ctx, a.registry(), spec.ChangePrefix) // the refusal stands without them
	for _, c := range changes {
		if c.App == a.App.Name && c.State == spec.Trying && !c.Pause {
			return refusal("%s. It waits for the trial of %s, which lasts longer while the machine is busy. "+
				"Try again after its end. To watch: honeyant app logs %s --follow", text, c.Subject(), a.App.Name)
		}
	}
	return refusal("%s. It may be sending, building or copying files; wait for its end, and try again", text)
}

// load takes an application without a record for a new one.
func (a *Application) load(ctx context.Context) error {
	app, err := spec.LoadApp(ctx, a.registry(), a.App.Name)
	if errors.Is(err, honeyant.NotExist) {
		return a.checkNoProcedure(ctx) // the last step of a purge may be repeated
	}
	if err != nil {
		return err
	}
	all, err := spec.ListLiveApps(ctx, a.registry())
	if err != nil {
		return err
	}
	a.App, a.Live, a.Current = app, all[app.Name], nil
	a.roles = app.Roles
	if err := a.checkNoProcedure(ctx); err != nil {
		return err
	}
	releases, err := a.Releases(ctx)
	wanted := cmp.Or(a.Live.Release.Number, app.Worked)
	for _, r := range releases {
		if r.Number == wanted || wanted == 0 {
			a.Current = &r
		}
	}
	return err
}

// Releases returns those that are kept, the oldest first.
func (a *Application) Releases(ctx context.Context) ([]spec.ReleaseRecord, error) {
	return spec.ListReleases(ctx, a.registry(), a.App.Name)
}

func (a *Application) needLive() error {
	if a.IsLive() && a.Current != nil {
		return nil
	}
	return refusal("%s does not run; start it with: honeyant deploy", a.App.Name)
}

func (a *Application) tree() (*release.Tree, error) {
	tree, err := release.Open(a.Mount, a.App.Name, a.App.UID)
	if err != nil {
		return nil, err
	}
	a.digests = cmp.Or(a.digests, tree.Digests)
	a.decoded = cmp.Or(a.decoded, &release.Decoded{})
	tree.Digests, tree.Store.Decoded, tree.Roles = a.digests, a.decoded, a.roles
	tree.Roles.Static = a.Current != nil && a.Current.Spec.Kind == spec.StaticApp
	return tree, nil
}

// makeClosed gives a directory to a user only while it is empty.
func makeClosed(dir string, uid uint32) error {
	d, err := supervisor.OpenDirectory(dir, true)
	if err != nil {
		return err
	}
	defer d.Close()
	if !isEmpty(d) {
		return nil
	}
	return errors.Join(d.Chmod(0o700), d.Chown(int(uid), int(uid)), d.Sync())
}

func isEmpty(d *os.File) bool {
	names, _ := d.Readdirnames(1) // what follows meets that failure too
	return len(names) == 0
}

func refusal(format string, args ...any) error {
	return honeyant.E("", honeyant.Invalid, "", fmt.Errorf(format, args...))
}

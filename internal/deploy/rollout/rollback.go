// A rollback is a new release with the code of an earlier one. On request, the data go back too.
//
// Invariant: data are restored only while nothing of the application runs, and only after a
// snapshot of the present ones. So another rollback undoes it.

package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/daemon/changes"
	"github.com/honeyant/honeyant/internal/records/apps"
	"github.com/honeyant/honeyant/internal/records/hosting"
	"github.com/honeyant/honeyant/internal/records/jobs"
	"github.com/honeyant/honeyant/internal/util/wait"
	"github.com/honeyant/honeyant/node/commands"
	"github.com/honeyant/honeyant/snapshot"
)

const (
	// jobsDeadline outlasts the claim of a run whose machine has failed.
	jobsDeadline = 3 * jobs.LostAfter
	// turnDeadline is how long a restore waits for others. The colony makes one at a time.
	turnDeadline = 10 * time.Minute
	// turnPace is far above askPace, so that the other one sees its result.
	turnPace = 2 * time.Second
	// maxLost is how many restores may begin whose result the leader no longer knows.
	maxLost = 10
)

// Way is where a rollback leads. Without To or Before, it undoes the live release.
type Way struct {
	To     int // a release
	Before int // the one that this release has replaced
	Data   bool

	// PrepareDatabase does the slow part of a database's restore, and finish the rest.
	PrepareDatabase func(ctx context.Context, db *apps.Database, snapshot string) (finish func(context.Context) error, discard func(), _ error)
}

// find returns the release that is wanted, and the newest one that has replaced it.
func (w *Way) find(releases []apps.Release, live *apps.Release) (target *apps.Release, undone int, _ error) {
	numbered := func(number int) *apps.Release {
		i := slices.IndexFunc(releases, func(r apps.Release) bool { return r.Number == number })
		if i < 0 {
			return nil
		}
		return &releases[i]
	}
	wanted := cmp.Or(w.To, w.Before, live.Number)
	if w.To == 0 && numbered(wanted) != nil {
		undone, wanted = wanted, numbered(wanted).Previous
	}
	for _, r := range releases {
		if w.To != 0 && r.Previous == w.To {
			undone = r.Number
		}
	}
	switch target = numbered(wanted); {
	case wanted == 0:
		return nil, 0, refusal("release %d is the first of %s, so there is no way back", undone, live.App)
	case target == nil:
		return nil, 0, refusal("%s has no release %d; see: honeyant app ls %[1]s", live.App, wanted)
	case target.Number == live.Number && !w.Data:
		return nil, 0, refusal("release %d of %s is live already", wanted, live.App)
	case w.Data && undone == 0:
		return nil, 0, refusal("no release has followed release %d, so there are no data to go back to", wanted)
	}
	return target, undone, nil
}

// Rollback leaves the sites as they are: their names and logins are no part of the code.
func (a *Application) Rollback(ctx context.Context, w Way, how changes.Request) (Outcome, error) {
	if err := a.needLive(); err != nil {
		return Outcome{}, err
	}
	releases, err := a.Releases(ctx)
	if err != nil {
		return Outcome{}, err
	}
	target, undone, err := w.find(releases, a.Current)
	if err != nil {
		return Outcome{}, err
	}
	next := &apps.Release{Note: fmt.Sprint("back to ", target.Number), Files: target.Files, Spec: a.present(), Env: target.Env}
	next.Spec.Public, next.Spec.Command = target.Spec.Public, target.Spec.Command
	if next.Spec.Kind == apps.Compose { // its variables belong to the way in which they are passed on
		next.Spec.DotEnv, next.Spec.OwnVariables = target.Spec.DotEnv, target.Spec.OwnVariables
	}
	a.keepHidden(&next.Spec, target)
	if target.Spec.Port != 0 {
		next.Spec.Port, next.Spec.AskedPort = target.Spec.Port, target.Spec.AskedPort
	}
	if err := a.checkDefinitions(ctx, &next.Spec); err != nil {
		return Outcome{}, err
	}
	if !w.Data || next.Spec.Kind == apps.Static {
		a.warnOfKept(next.Files)
		return a.Try(ctx, next, how)
	}
	next.Note += fmt.Sprint(", with the data from before ", undone)
	next.Restored = true
	cutOff, err := a.findCutOff(ctx, releases)
	if err != nil {
		return Outcome{}, err
	}
	out, err := a.restore(ctx, next, undone, &w)
	if cutOff != undone { // or these are the data that it would name
		out.CutOff = cutOff
	}
	return out, err
}

// findCutOff returns the first rollback that has saved the live release's data and not ended, or 0.
func (a *Application) findCutOff(ctx context.Context, releases []apps.Release) (int, error) {
	for _, r := range releases {
		if !r.Restored || r.Previous != a.Current.Number {
			continue
		}
		saved, err := a.findSnapshot(ctx, FilesSnapshot(a.App.Name, r.Number))
		if err != nil {
			return 0, err
		}
		if saved != nil && saved.State == snapshot.Ready {
			return r.Number, nil
		}
	}
	return 0, nil
}

func (a *Application) warnOfKept(sum string) {
	tree, err := a.tree()
	if err != nil { // the trial tells of that
		return
	}
	defer tree.Close()
	m, err := tree.Store.Manifest(sum)
	if err != nil {
		return
	}
	if paths, _ := tree.Conflicts(m); len(paths) > 0 {
		a.Say("These stay as the application has written them:" + listPaths(paths))
	}
}

func (a *Application) restore(ctx context.Context, next *apps.Release, undone int, w *Way) (out Outcome, _ error) {
	if err := a.checkContainers(ctx); err != nil {
		return out, err
	}
	files := FilesSnapshot(a.App.Name, undone)
	found, err := a.findSnapshot(ctx, files)
	if err != nil {
		return out, err
	}
	if found == nil || found.State != snapshot.Ready {
		return out, refusal("the data from before release %d are no longer kept. Leave --data out, or see: honeyant snapshot ls", undone)
	}
	restoreDatabase := func(context.Context) error { return nil }
	if db := a.App.Database; db != nil {
		finish, discard, err := w.PrepareDatabase(ctx, db, DatabaseSnapshot(a.App.Name, undone))
		if err != nil {
			return out, err
		}
		defer discard()
		restoreDatabase = finish
	}
	if err := a.number(ctx, next); err != nil {
		return out, err
	}
	if err := a.store(ctx, next); err != nil {
		return out, err
	}
	a.Say("Stopping " + a.App.Name + "...")
	pauser := changes.Client{Call: a.Call, Mount: a.Mount} // it tells of no start
	err = pauser.During(ctx, a.pause(), func(pause string) (err error) {
		if err := a.awaitJobs(ctx); err != nil {
			return err
		}
		if err := a.snapshot(ctx, next); err != nil {
			return err
		}
		a.Say("Restoring its data of " + found.Began.Local().Format("2006-01-02 15:04:05 MST") + "...")
		if err := restoreDatabase(ctx); err != nil {
			return a.unfinished(next, err)
		}
		if err := a.restoreFiles(ctx, files); err != nil {
			return a.unfinished(next, err)
		}
		// If it fails, the newer code would be wrong for these data.
		out, err = a.run(ctx, next, next.Named(), changes.Request{Ends: pause, Keep: true})
		return err
	})
	return out, err
}

// awaitJobs follows the pause, which a runner notices only at its next renewal.
func (a *Application) awaitJobs(ctx context.Context) error {
	began := time.Now()
	return await(ctx, func() (bool, error) {
		all, err := jobs.List(ctx, a.registry(), a.App.Name)
		i := slices.IndexFunc(all, func(j jobs.Listed) bool { return j.Running != nil })
		if i >= 0 && time.Since(began) > jobsDeadline {
			return true, fmt.Errorf("the %s does not stop, so nothing was restored; see: honeyant app job ls %s", all[i].Words(), a.App.Name)
		}
		return err == nil && i < 0, err
	})
}

func (a *Application) unfinished(next *apps.Release, cause error) error {
	return fmt.Errorf("%w\nRelease %d starts again, perhaps with a part of the earlier data. Repeat this command, or get the data of just now back: honeyant app rollback %s --before %d --data",
		cause, next.Previous, next.App, next.Number)
}

func (a *Application) pause() changes.Request {
	r := changes.Request{Hold: siteNames(a.Live)}
	if a.Live.Service != nil {
		r.Pause = []string{hosting.AppDir(a.App.Name)}
	}
	return r
}

// restoreFiles insists, since the database is back already.
func (a *Application) restoreFiles(ctx context.Context, name string) error {
	lost := 0
	for waited := time.Duration(0); ; waited += turnPace { // its own restores take any time
		again, err := a.tryRestore(ctx, name)
		if errors.Is(err, honeyant.NotExist) {
			lost++
		}
		if !again || waited >= turnDeadline || lost == maxLost {
			return err
		}
		if waited == 0 {
			a.Say("Another restore or a change of leader is in the way. Trying again...")
		}
		if err := wait.For(ctx, turnPace); err != nil {
			return err
		}
	}
}

func (a *Application) tryRestore(ctx context.Context, name string) (again bool, _ error) {
	var r commands.RestoreReply
	if err := a.Call(ctx, "snapshot.restore", snapshot.Wanted{Path: a.Dir(), Name: name, Replace: true}, &r); err != nil {
		return errors.Is(err, honeyant.Conflict), err
	}
	err := await(ctx, func() (bool, error) {
		err := a.Call(ctx, "snapshot.restored", commands.RestoredRequest{ID: r.ID}, &r.Restored)
		return r.Done || r.Error != "", err
	})
	switch {
	case err != nil: // a leader knows only its own last restore
		return errors.Is(err, honeyant.NotExist), err
	case r.Error != "":
		return false, errors.New(r.Error)
	case r.Missing > 0:
		return false, fmt.Errorf("%s cannot be restored whole; see: honeyant fsck", countFiles(int(r.Missing)))
	}
	return false, nil
}

// A rollback is a new release with the code of an earlier one. On request, the data go back too.
//
// Invariant: another rollback undoes it.

package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/snapshot"
)

// Way is where a rollback leads. Without To, Before or At, it undoes the live release.
type Way struct {
	To     int // a release
	Before int // the one that this release has replaced
	Data   bool

	At      *When                     // needs Data and Confirm
	Far     Extractor                 // if At means a recovery point
	Confirm func(plan []string) error // asks a person

	Databases Databases // for Data
}

// find returns the release that is wanted, and the newest one that has replaced it.
func (w *Way) find(releases []hosting.ReleaseRecord, live *hosting.ReleaseRecord) (target *hosting.ReleaseRecord, undone int, _ error) {
	numbered := func(number int) *hosting.ReleaseRecord {
		i := slices.IndexFunc(releases, func(r hosting.ReleaseRecord) bool { return r.Number == number })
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

// wayBack is an application during a rollback.
type wayBack struct{ *Application }

// Rollback leaves the sites as they are: their names and logins are no part of the code.
func (a *Application) Rollback(ctx context.Context, w Way, how changes.Request) (Outcome, error) {
	if err := a.needLive(); err != nil {
		return Outcome{}, err
	}
	a.goesBack = true
	releases, err := a.Releases(ctx)
	if err != nil {
		return Outcome{}, err
	}
	back := wayBack{a}
	if w.At != nil {
		return back.rollBackTo(ctx, w, releases)
	}
	target, undone, err := w.find(releases, a.Current)
	if err != nil {
		return Outcome{}, err
	}
	next, err := back.returnTo(ctx, target)
	if err != nil {
		return Outcome{}, err
	}
	wasRestore := slices.ContainsFunc(releases, func(r hosting.ReleaseRecord) bool { return r.Number == undone && r.Restored })
	if !w.Data || next.Spec.Kind == hosting.StaticApp && !wasRestore { // only a restore saves static files
		back.warnOfKept(next.Files)
		return a.Try(ctx, next, how)
	}
	next.Note += fmt.Sprint(", with the data from before ", undone)
	next.Restored = true
	cutOff, err := back.findCutOff(ctx, releases)
	if err != nil {
		return Outcome{}, err
	}
	out, err := a.restore(ctx, next, undone, w.Databases)
	if cutOff != undone { // or these are the data that it would name
		out.CutOff = cutOff
	}
	return out, err
}

// returnTo returns the next release, which is like an earlier one.
func (a wayBack) returnTo(ctx context.Context, target *hosting.ReleaseRecord) (*hosting.ReleaseRecord, error) {
	next := &hosting.ReleaseRecord{Note: fmt.Sprint("back to ", target.Number), Files: target.Files, Spec: a.present(), Env: target.Env}
	next.Spec.Public, next.Spec.Command = target.Spec.Public, target.Spec.Command
	next.Spec.Workers = target.Spec.Workers
	next.Spec.Checks = target.Spec.Checks
	if next.Spec.Kind == hosting.ComposeApp { // its variables belong to the way in which they are passed on
		next.Spec.DotEnv, next.Spec.OwnVariables = target.Spec.DotEnv, target.Spec.OwnVariables
	}
	a.keepHidden(&next.Spec, target)
	if target.Spec.Port != 0 {
		next.Spec.Port, next.Spec.AskedPort = target.Spec.Port, target.Spec.AskedPort
	}
	return next, a.checkDefinitions(ctx, &next.Spec)
}

// findCutOff returns the first rollback that has saved the live release's data and not ended, or 0.
func (a wayBack) findCutOff(ctx context.Context, releases []hosting.ReleaseRecord) (int, error) {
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

func (a wayBack) warnOfKept(sum string) {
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
		a.Say("These files stay as the application has written them:" + listPaths(paths))
	}
}

// This file implements a rollback, which is a new release with an earlier one's code. Sites keep
// their names and logins, and data are restored only if a person agrees.

package deploy

import (
	"context"
	"fmt"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
)

// RollbackTarget is where a rollback leads. Without To, Before or At, it goes one step back.
type RollbackTarget struct {
	To     int // a release
	Before int // the one that this release has replaced
	Data   bool
	// MayEmpty accepts that unlogged and MEMORY tables come back empty. It needs Data.
	MayEmpty bool

	At  *When     // needs Data
	Far Extractor // if At means a recovery point

	// Data needs these.
	Confirm   func(plan []string) error // asks a person
	Databases Databases
}

// wayBack is an application during a rollback.
type wayBack struct{ *Application }

// Rollback leaves the sites as they are: their names and logins are no part of the code.
func (a *Application) Rollback(ctx context.Context, w RollbackTarget, how controller.Request) (Outcome, error) {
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
	isGuess := w.To == 0 && w.Before == 0
	target, undone, err := w.find(releases, a.Current)
	if err != nil {
		return Outcome{}, err
	}
	next, err := back.returnTo(ctx, target)
	if err != nil {
		return Outcome{}, err
	}
	if !w.Data {
		back.settleCopies(ctx, next, "")
		back.warnOfKept(next.Files)
		tellOfMigratedFiles(a, next)
		if names := changedVariables(a.Current.Env, next.Env); len(names) > 0 {
			a.Say(fmt.Sprintf("These variables are as in release %d again: %s.", target.Number, someOf(names)))
		}
		return a.Try(ctx, next, how)
	}
	confirm := w.Confirm
	if deploy := history(releases).deployBeforeVariables(undone); isGuess && deploy != 0 {
		hint := fmt.Sprintf("Release %d has changed only variables. To undo the deploy before it: honeyant app rollback %s --data --before %d", undone, a.App.Name, deploy)
		confirm = func(plan []string) error { return w.Confirm(append(plan, hint)) }
	}
	order, err := back.settleBefore(ctx, next, target.Number, undone, confirm)
	if err != nil {
		return Outcome{}, err
	}
	cutOff, err := back.findCutOff(ctx, releases)
	if err != nil {
		return Outcome{}, err
	}
	order.MayEmpty = w.MayEmpty
	out, err := back.restore(ctx, next, order, w.Databases)
	if cutOff != undone { // or these are the data that it would name
		out.CutOff = cutOff
	}
	return out, err
}

// settleBefore completes a release that comes with the data from before another, and asks.
func (a wayBack) settleBefore(ctx context.Context, next *spec.ReleaseRecord, target, undone int, confirm func([]string) error) (order restoreOrder, _ error) {
	found, err := a.findSnapshot(ctx, spec.FilesSnapshot(a.App.Name, undone))
	if err != nil {
		return order, err
	}
	if found == nil || found.State != snapshot.Ready {
		return order, a.refuseWithoutSnapshot(ctx, undone)
	}
	next.SetCause(spec.ReleaseCause{Kind: spec.RollbackRelease, BackTo: target, DataBefore: undone})
	next.Restored = true
	variables := keepVariables(next, a.Current)
	data := fmt.Sprintf("  data      %s, just before release %d", clock(found.Began), undone)
	return restoreOrder{Undone: undone, From: found.Began}, confirm(a.question(fmt.Sprint("release ", target), data, variables))
}

// refuseWithoutSnapshot names the nearest way back past a release that has failed. It does not take
// that way by itself, since the data may be much older.
func (a wayBack) refuseWithoutSnapshot(ctx context.Context, undone int) error {
	missing := fmt.Sprint("no snapshot has the data from just before release ", undone)
	all, err := a.listSnapshots(ctx)
	if err != nil {
		return err
	}
	for number := undone - 1; number >= a.Current.Number; number-- {
		if found := snapshotNamed(all, spec.FilesSnapshot(a.App.Name, number)); found != nil && found.State == snapshot.Ready {
			return refusal("%s, which has failed. For those of %s, just before release %d: honeyant app rollback %s --data --before %[3]d",
				missing, clock(found.Began), number, a.App.Name)
		}
	}
	return refusal("%s. Leave --data out, or choose another moment with --before or --at; see: honeyant snapshot ls %s", missing, a.Dir())
}

// question returns the lines that a person must agree to before data go back.
func (a wayBack) question(code string, rest ...string) []string {
	lines := append([]string{a.App.Name + " stops, and goes back to:", "  code      " + code}, rest...)
	return append(lines, "Visitors lose what they have written since. Snapshots keep those newer data, and no other application changes.")
}

// returnTo returns the next release, which is like an earlier one.
func (a wayBack) returnTo(ctx context.Context, target *spec.ReleaseRecord) (*spec.ReleaseRecord, error) {
	if now := a.Current.Spec.Kind; target.Spec.Kind != now {
		return nil, refusal("release %d was %s, and the application is %s since; choose a later release", target.Number, kindNames[target.Spec.Kind], kindNames[now])
	}
	next := &spec.ReleaseRecord{Files: target.Files, Spec: a.present(), Env: target.Env}
	next.SetCause(spec.ReleaseCause{Kind: spec.RollbackRelease, BackTo: target.Number})
	next.Spec.Public, next.Spec.Command = target.Spec.Public, target.Spec.Command
	next.Spec.Workers, next.Spec.Build = target.Spec.Workers, target.Spec.Build
	next.Spec.Checks = target.Spec.Checks
	next.Commit = target.Commit
	if target.Spec.Copies == 0 || next.Spec.Copies == 0 { // only their number is no part of the code
		next.Spec.Copies = target.Spec.Copies
	}
	if next.Spec.Kind == spec.ComposeApp { // its variables belong to the way in which they are passed on
		returnLoose(a.Application, &next.Spec, target)
	}
	keepHidden(a.Application, &next.Spec, target)
	if target.Spec.Port != 0 {
		next.Spec.Port, next.Spec.AskedPort = target.Spec.Port, target.Spec.AskedPort
	}
	return next, a.checkDefinitions(ctx, &next.Spec)
}

// findCutOff returns the first rollback that has saved the live release's data and not ended, or 0.
func (a wayBack) findCutOff(ctx context.Context, releases []spec.ReleaseRecord) (int, error) {
	for _, r := range releases {
		if !r.Restored || r.Previous != a.Current.Number {
			continue
		}
		saved, err := a.findSnapshot(ctx, spec.FilesSnapshot(a.App.Name, r.Number))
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
	paths, _ := tree.Conflicts(m)
	if paths = withoutBuilt(paths, m); len(paths) > 0 {
		a.Say("These files stay as the application has written them:" + listPaths(paths))
	}
}

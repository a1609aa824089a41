// This file implements `app rollback --data --at`, which returns code, files and database to a
// snapshot. The directory itself tells which release it had then. Nothing is touched until the
// person has seen what they will get.

package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/release"
)

func (a wayBack) rollBackTo(ctx context.Context, w RollbackTarget, releases []spec.ReleaseRecord) (Outcome, error) {
	find := func() (moment, error) { return a.findMoment(ctx, *w.At) }
	if w.Far != nil {
		find = func() (moment, error) { return a.fetchMoment(ctx, w.At.Before, w.Far) }
		defer a.leaveFar(context.WithoutCancel(ctx))
	}
	m, err := find()
	if err != nil {
		return Outcome{}, err
	}
	next, err := a.settleOn(ctx, m, releases, w.Confirm)
	if err != nil {
		return Outcome{}, err
	}
	cutOff, err := a.findCutOff(ctx, releases)
	if err != nil {
		return Outcome{}, err
	}
	out, err := a.restore(ctx, next, restoreOrder{From: m.files.time, Files: m.files.source, Database: m.database.source, MayEmpty: w.MayEmpty}, w.Databases)
	out.CutOff = cutOff
	return out, err
}

// leaveFar keeps the snapshot for a restore that the colony is still working on.
func (a wayBack) leaveFar(ctx context.Context) {
	p, err := controller.OpenProcedure(ctx, a.Call, spec.AppDir(a.App.Name))
	if p == nil && err == nil {
		err = a.dropFar(ctx)
	}
	if p != nil || err != nil {
		a.Changes.Warn("Once the rollback has ended, remove the snapshot that it has fetched: honeyant snapshot rm " + spec.FarSnapshot(a.App.Name))
	}
}

// settleOn returns the release for a moment, once a person has agreed and its files are stored.
func (a wayBack) settleOn(ctx context.Context, m moment, releases []spec.ReleaseRecord, confirm func([]string) error) (*spec.ReleaseRecord, error) {
	past, err := release.OpenPast(a.Mount+"/"+honeyant.SnapshotDir+"/"+m.files.source, a.App.Name)
	if err != nil {
		return nil, err
	}
	defer past.Close()
	if err := a.checkNamesake(past, m.files, releases); err != nil {
		return nil, err
	}
	files, err := past.Manifest()
	if err != nil {
		return nil, err
	}
	if files == nil {
		return nil, refusal("%s has no whole release of %s. A deploy may have been under way, so choose another moment", m.files.title, a.App.Name)
	}
	_, sum := files.Encode()
	then, isKept := a.liveThen(releases, m.files, sum)
	if then.Spec.Kind == spec.ComposeApp && !isKept && !past.HasStored(sum) { // root would run its Compose file
		return nil, refusal("the release in %s is no longer kept, and a container could have forged the snapshot's copy. "+
			"Choose a snapshot of all of %s, which also has the releases", m.files.title, a.Mount)
	}
	next, err := a.returnTo(ctx, then)
	if err != nil {
		return nil, err
	}
	code := fmt.Sprint("release ", then.Number)
	if then.Spec.Kind != spec.StaticApp {
		code += ", with its command"
	}
	cause := spec.ReleaseCause{Kind: spec.RollbackRelease, BackTo: then.Number, DataOf: m.files.time.UTC()}
	if !isKept {
		cause.BackTo = 0
		code = fmt.Sprintf("as it was then. That release is no longer kept, so the application gets the command of release %d.", then.Number)
	}
	if !files.IsBuilt() { // the release that stands in may have a build
		next.Spec.Build = ""
	}
	next.Files, next.Restored = sum, true
	next.SetCause(cause)
	variables := keepVariables(next, a.Current)
	if err := confirm(a.question(code, append(a.describe(m, releases), variables)...)); err != nil {
		return nil, err
	}
	return next, a.revive(ctx, past, files, next, releases)
}

// checkNamesake refuses the files of a removed application that had the same name.
func (a wayBack) checkNamesake(past *release.SnapshotDir, o origin, releases []spec.ReleaseRecord) error {
	info, err := past.Dir.Stat(".")
	if err != nil {
		return err
	}
	owner := spec.OwnerOf(info)
	beforeItsUser := owner == 0 && releases[0].Spec.Kind == spec.StaticApp
	otherUser := a.App.UID != 0 && owner != a.App.UID && !beforeItsUser
	tooEarly := releases[0].Number == 1 && o.time.Before(releases[0].Time)
	if otherUser || tooEarly {
		return refusal("%s is from before the first release of %s, so its files may be those of an earlier application of that name. Choose a later moment", o.title, a.App.Name)
	}
	return nil
}

// liveThen returns the release with those files that was live at a moment. If it is no longer kept,
// the oldest one that has stayed live stands in, as the nearest in time.
func (a wayBack) liveThen(releases []spec.ReleaseRecord, o origin, sum string) (_ *spec.ReleaseRecord, isKept bool) {
	fits := func(r *spec.ReleaseRecord) bool {
		return r.Files == sum && r.Time.Before(o.time) && spec.FilesSnapshot(r.App, r.Number) != o.source
	}
	oldest, wanted := a.Current, a.Current.Number
	var undone *spec.ReleaseRecord // it was live until it was taken back
	for _, r := range slices.Backward(releases) {
		switch {
		case r.Number == wanted && fits(&r):
			return &r, true
		case r.Number == wanted:
			oldest, wanted = &r, r.Previous
		case undone == nil && fits(&r):
			undone = &r
		}
	}
	if undone != nil {
		return undone, true
	}
	return oldest, false
}

func (a wayBack) describe(m moment, releases []spec.ReleaseRecord) []string {
	lines := []string{"  files     " + m.files.String()}
	if a.App.Database != nil {
		lines = append(lines, "  database  "+m.database.String(), m.gap(releases))
	}
	return lines
}

// revive stores a release's files again, so that a later deploy can be taken back to it.
func (a wayBack) revive(ctx context.Context, past *release.SnapshotDir, files *manifest.Manifest, next *spec.ReleaseRecord, releases []spec.ReleaseRecord) error {
	tree, err := a.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	stored := storedFiles(tree.Store, releases, anyFile)
	var missing []string
	err = release.Durably(tree.Store.Root, func() (err error) {
		missing, err = past.Revive(ctx, files, tree.Store, stored)
		if err == nil && files.IsBuilt() {
			err = reviveSources(ctx, past, files, tree.Store, stored)
		}
		if err != nil {
			return err
		}
		text, sum := files.Encode()
		next.Files = sum
		return putText(tree.Store, text, stored)
	})
	switch {
	case err != nil || len(missing) == 0:
		return err
	case next.Spec.Kind == spec.ComposeApp: // its images are built from the release
		return refusal("that release is no longer kept, and the application had changed these files of it:%s\nNothing was changed. Choose a snapshot of all of %s, which also has the releases",
			listPaths(missing), a.Mount)
	}
	a.Say("These files come back as the application had left them, and their deployed versions are gone:" + listPaths(missing))
	return nil
}

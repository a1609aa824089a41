// This file refuses a deploy that would lose what containers have written outside their volumes.
// Only a project's first deploy, or a person, makes its containers disposable.

package deploy

import (
	"context"
	"fmt"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/loss"
)

// checkContainers refuses a release that would lose such data.
func checkContainers(ctx context.Context, a *Application, next *spec.ReleaseRecord) error {
	r, err := spec.LoadData(ctx, a.registry(), spec.AppDir(a.App.Name))
	if err != nil {
		return err
	}
	items := r.InLayers()
	isNew := next.Spec.Kind == spec.ComposeApp && a.App.Worked == 0 && !a.IsLive() && r.Last.ID == ""
	switch {
	case len(items) == 0 && isNew:
		_, err := spec.UpdateData(ctx, a.registry(), spec.AppDir(a.App.Name), func(r *spec.DataRecord) error {
			r.SetDisposable(true)
			return nil
		})
		return err
	case len(items) == 0, movesOut(a, r, next):
		return nil
	}
	return loss.Person{Say: a.Say}.Accept(lossInLayers(a, r))
}

// checkContainersAgain follows the look that the project's machine has taken for this release.
func checkContainersAgain(ctx context.Context, a *Application, next *spec.ReleaseRecord) error {
	r, err := spec.LoadData(ctx, a.registry(), spec.AppDir(a.App.Name))
	if err != nil || len(r.InLayers()) == 0 || movesOut(a, r, next) {
		return err
	}
	l := lossInLayers(a, r)
	if l.Back != "" { // the start of the release keeps the copy, and names it
		return nil
	}
	return loss.Person{Say: a.Say}.Accept(l)
}

// movesOut reports whether the start of a release is to move a copy's data into volumes.
func movesOut(a *Application, r *spec.DataRecord, next *spec.ReleaseRecord) bool {
	return r.Move && a.Live.Release.InCopies() && next.Spec.Copies == 0
}

// lossInLayers lets a copy do only where no visitor can miss the rows of a known database.
func lossInLayers(a *Application, r *spec.DataRecord) loss.Loss {
	items := r.InLayers()
	l := loss.Loss{
		What: "A new release replaces the containers, and with them these data outside their volumes: " + spec.NameItems(items) + ".",
		Advice: fmt.Sprintf("%s\nOr, if these files may be lost: %s\nOr, if all such files but databases may be lost: %s",
			spec.MoveDataStep(a.Dir()), spec.DataCommand(a.Dir(), "--ignore", items[0].Key()), spec.DataCommand(a.Dir(), "--disposable")),
	}
	copyWillDo := a.goesBack
	if r.Disposable() {
		database := items[0]
		database.Fixed = database.Fixed || !a.IsLive() // --move-in needs a service
		l.Advice, copyWillDo = spec.DatabaseStep(a.Dir(), database), a.App.Worked == 0
	}
	if copyWillDo {
		l.Back = fmt.Sprintf("A copy stays, and `honeyant app logs %s` names the place.", a.App.Name)
	}
	return l
}

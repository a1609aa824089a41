// Compose replaces a container, and with it what that has written outside its volumes.
//
// Invariant: only a project's first deploy, or a person, makes its containers disposable.

package rollout

import (
	"context"
	"fmt"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/util/feature"
)

// checkContainers refuses a release that would lose such data. A rollback goes on, since the
// machine sets them aside. One with 0.7.0 would not.
func checkContainers(ctx context.Context, a *Application, next *hosting.ReleaseRecord) error {
	r, err := hosting.LoadData(ctx, a.registry(), hosting.AppDir(a.App.Name))
	if err != nil {
		return err
	}
	items := r.InLayers()
	isNew := next.Spec.Kind == hosting.ComposeApp && a.App.Worked == 0 && !a.IsLive() && r.Last.ID == ""
	isCurrent := a.Level >= feature.Containers
	switch {
	case len(items) == 0 && isCurrent && isNew:
		_, err := hosting.UpdateData(ctx, a.registry(), hosting.AppDir(a.App.Name), func(r *hosting.DataRecord) error {
			r.SetDisposable(true)
			return nil
		})
		return err
	case len(items) == 0:
		return nil
	case isCurrent && a.goesBack:
		a.Say(fmt.Sprintf("Its containers have written outside their volumes: %s. A copy stays on %s, and `honeyant app logs %s` names the place.",
			hosting.NameItems(items), items[0].On.Name, a.App.Name))
		return nil
	}
	return refusal("a new release would lose what its containers have written outside their volumes: %s.\n%s\nOr, if these files may be lost: %s\nOr, if all such files may be lost: %s",
		hosting.NameItems(items), hosting.MoveDataStep(a.Dir()), hosting.DataCommand(a.Dir(), "--ignore", items[0].Key()), hosting.DataCommand(a.Dir(), "--disposable"))
}

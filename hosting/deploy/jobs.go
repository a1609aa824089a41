// This file implements `app job start` and `app job stop`.

package deploy

import (
	"cmp"
	"context"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/feature"
)

// SwitchJobs turns an application's jobs and workers off or on. It returns nil if it has no
// workers, and otherwise the outcome of their restart. The setting is stored in the live release,
// since a new one would become the step that the next rollback undoes.
func SwitchJobs(ctx context.Context, a *Application, off bool) (*spec.Change, error) {
	if err := cmp.Or(a.needLevel(feature.Copies, "app job start or stop"), a.needLive()); err != nil {
		return nil, err
	}
	if len(a.Current.Spec.Workers) > 0 {
		if err := checkCopyIsEmpty(ctx, a); err != nil {
			return nil, err
		}
	}
	if err := spec.SwitchJobs(ctx, a.registry(), a.App.Name, off); err != nil {
		return nil, err
	}
	a.Current.Spec.WorkersOff = off
	if len(a.Current.Spec.Workers) == 0 {
		return nil, a.store(ctx, a.Current)
	}
	a.Say("Restarting " + a.App.Name + "...")
	change, err := restartRevised(ctx, a)
	return &change, err
}

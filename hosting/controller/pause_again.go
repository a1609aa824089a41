// This file returns to the pause when a release fails after its migration, since the previous
// release must not serve migrated data. The pause leads back to the same definitions as the change
// would have.

package controller

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// pauseAgain reports whether a pause has taken the place of a failed change.
func (k *Coordinator) pauseAgain(ctx context.Context, b *registryState, t *pendingChange) (bool, error) {
	if !t.Repause || t.Worked {
		return false, nil
	}
	pause := b.find(t.Ends)
	if pause != nil && pause.State.Open() { // it has begun again, or the change was never stored whole
		return pause.Number > t.Number, nil
	}
	holder, err := k.holder(ctx, t.Ends)
	if holder == nil {
		return false, err
	}
	again := &pendingChange{plan: plan{Steps: b.pausing(t)}}
	again.Change = spec.Change{ID: t.Ends, Began: time.Now().UTC(), Pause: true, Migration: true, Keys: t.Keys, More: t.More, App: t.App}
	again.Number = b.trials[0].Number + 1
	if pause != nil {
		again.version = pause.version
	}
	if err := k.journal.begin(ctx, again); err != nil {
		return false, err
	}
	b.trials = slices.DeleteFunc(b.trials, func(other *pendingChange) bool { return other == pause })
	b.trials = slices.Insert(b.trials, 0, again)
	return true, k.store(ctx, b, again)
}

// pausing returns the steps that stop what a change has started.
func (b *registryState) pausing(t *pendingChange) (steps []step) {
	live, _ := b.live(t)
	for _, s := range live {
		var after []byte
		if s.isDeployed() {
			site := decode[spec.Site](s.After)
			site.Release.Paused = true
			after = encode(site)
		}
		paused := b.step(s.Key, after)
		paused.Before = s.Before
		steps = append(steps, paused)
	}
	return steps
}

// isMigration reports whether a service that a pause has removed is there only for a migration.
func (b *registryState) isMigration(t *pendingChange, s step) bool {
	return t.Pause && s.isService() && decode[spec.Service](b.entries[s.Key].Value).Release.Paused
}

// This file chooses the target of a rollback that names none. It never returns to a release that a
// rollback has undone, and prefers the moment that loses the least data.

package deploy

import (
	"slices"

	"github.com/honeyant/honeyant/api/spec"
)

// history is the releases that an application has kept, the oldest first.
type history []spec.ReleaseRecord

// numbered returns nil for a release that is not kept.
func (h history) numbered(number int) *spec.ReleaseRecord {
	i := slices.IndexFunc(h, func(r spec.ReleaseRecord) bool { return r.Number == number })
	if i < 0 {
		return nil
	}
	return &h[i]
}

// follower returns the newest release that has replaced another, or has tried to. It may be 0.
func (h history) follower(of int) int {
	for _, r := range slices.Backward(h) {
		if r.Previous == of {
			return r.Number
		}
	}
	return 0
}

// lastFailure returns the newest release that has failed to replace the live one, or 0. A rollback
// that has failed does not count: the person is still on the way back.
func (h history) lastFailure(live *spec.ReleaseRecord) int {
	for _, r := range slices.Backward(h) {
		if r.Previous == live.Number && !r.IsRollback() {
			return r.Number
		}
	}
	return 0
}

// deployBeforeVariables returns the deploy that only changes of variables have followed, up to a
// release that is such a change. It returns 0 if there is none, or no way back from it.
func (h history) deployBeforeVariables(number int) int {
	r := h.numbered(number)
	for r != nil && r.Cause.Kind == spec.VariablesRelease && r.Previous < r.Number {
		r = h.numbered(r.Previous)
	}
	if r == nil || r.Number == number || !r.IsDeploy() || h.numbered(r.Previous) == nil {
		return 0
	}
	return r.Number
}

// original follows rollbacks to the release that they have brought back.
func (h history) original(r *spec.ReleaseRecord) (int, error) {
	for {
		if !r.IsRollback() {
			return r.Number, nil
		}
		earlier := h.numbered(r.Cause.BackTo)
		if earlier == nil || earlier.Number >= r.Number {
			return 0, refusal("release %d is a rollback, and what came before its code is no longer kept. Choose a release with --to; see: honeyant app ls %s", r.Number, r.App)
		}
		r = earlier
	}
}

// complete gives a way its To or its Before, if a person has given neither.
func (w *RollbackTarget) complete(h history, live *spec.ReleaseRecord) (err error) {
	switch failed := h.lastFailure(live); {
	case w.To != 0, w.Before != 0:
	case !w.Data:
		w.Before, err = h.original(live)
	case failed != 0:
		w.Before = failed
	case live.Restored:
		return refusal("release %d has already taken the data back. To go further, name the moment with --before or --at; see: honeyant app ls %s", live.Number, live.App)
	case live.IsRollback(): // the data follow the code
		w.To = live.Cause.BackTo
	default:
		w.Before = live.Number
	}
	return err
}

// find returns the release that is wanted, and the newest one that has replaced it.
func (w *RollbackTarget) find(h history, live *spec.ReleaseRecord) (target *spec.ReleaseRecord, undone int, _ error) {
	if err := w.complete(h, live); err != nil {
		return nil, 0, err
	}
	wanted := w.Before
	if w.To != 0 {
		wanted, undone = w.To, h.follower(w.To)
	} else if r := h.numbered(w.Before); r != nil {
		wanted, undone = r.Previous, r.Number
	}
	switch target = h.numbered(wanted); {
	case wanted == 0 && undone != live.Number:
		return nil, 0, refusal("release %d is the first of %s, so there is no way further back. To choose a later one, add --to; see: honeyant app ls %[2]s", undone, live.App)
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

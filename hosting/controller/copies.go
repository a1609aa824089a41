// This file judges a release that runs in copies. It works once a copy serves, and fails if all
// that have tried keep exiting. A machine that cannot run it shows in status, and takes nothing
// back.

package controller

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// inCopies reports whether the step is a service that runs in copies.
func (s step) inCopies() bool {
	return s.isService() && decode[spec.Service](s.After).Release.InCopies()
}

// served returns the release in copies that visitors get of an application now, or zero.
func (b *registryState) served(app string) spec.Release {
	stored := decode[spec.Service](b.entries[spec.ServiceKey(spec.AppDir(app))].Value).Release
	if !stored.InCopies() {
		return spec.Release{}
	}
	for _, t := range b.trials { // the service of a first release stays when that is taken back
		if t.HoldsBack(stored) {
			return t.Beside
		}
	}
	return stored
}

// copiesOf returns those of the release that a step makes live.
func (h *evaluation) copiesOf(s step) []spec.Copy {
	if known := h.now.service(s.path()).Copies; known != nil {
		return known.Of(decode[spec.Service](s.After).Release)
	}
	return nil
}

func (h *evaluation) copies(s step, seen *serviceClocks) checkResult {
	def, all := decode[spec.Service](s.After), h.copiesOf(s)
	log := "Read its log: " + spec.LogCommand(def.Release.App, def.Unit())
	first := func(state spec.CopyState) int {
		return slices.IndexFunc(all, func(c spec.Copy) bool { return c.State == state })
	}
	c := h.now.crew(s.path(), h.state.entries[s.Key].Version, "")
	lacking := seen.lacking
	seen.lacking = 0
	switch failed, starting := first(spec.CopyFailing), first(spec.CopyStarting); {
	case slices.ContainsFunc(all, spec.Copy.Answers):
		return h.parts(&c, h.trial.Worked && h.lostDatabase())
	case h.trial.Worked && h.lostDatabase():
		return because(slow, "It waits for its database.", log)
	case failed >= 0 && starting < 0:
		one := all[failed]
		return because(broken, fmt.Sprintf("Its copy on %s has ended %d times in a row: %s.", one.Machine, one.Exits, strings.TrimSuffix(one.Failure, ".")),
			"A copy must listen at $PORT, and can write only to its --data directories. "+log)
	case starting >= 0 && def.Port != 0:
		return because(failing, fmt.Sprintf("Its copy on %s does not answer at the port in $PORT.", all[starting].Machine),
			"Each copy gets a port of its own, so the program must read that variable. "+log)
	case starting >= 0:
		return because(failing, fmt.Sprintf("Its copy on %s does not keep running.", all[starting].Machine), log)
	case len(all) > 0, c.preparing, c.pending > 0 && c.able == 0:
		return because(slow, "No copy of it has started yet.", "See: honeyant app ls")
	}
	return h.unable(&c, seen, lacking)
}

// keepsVisitors reports whether the release before serves them, so that none waits for the verdict.
// The trial can then insist on each gateway, and on an answer.
func (h *evaluation) keepsVisitors() bool {
	closesGate := func(s step) bool {
		before, after := decode[spec.Site](s.Before), decode[spec.Site](s.After)
		return s.isDeployed() && len(s.Before) > 0 && before.SumOfGuards() != after.SumOfGuards()
	}
	return h.trial.Unvisited && h.trial.Beside != (spec.Release{}) && !slices.ContainsFunc(h.trial.Steps, closesGate)
}

// mayHaveUnheardCopies reports whether a copy may still run by the permission of an earlier leader.
func (h *evaluation) mayHaveUnheardCopies(paused step) bool {
	def := decode[spec.Service](paused.Before)
	return def.Release.InCopies() && time.Since(*h.led.Load()) < def.Timeout
}

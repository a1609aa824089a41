// This file judges a release's workers, which start after its gate has opened. A crash counts only
// under the new release, and not while a database is down.

package controller

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// workers judges those of the release that the change makes live.
func (h *evaluation) workers(ctx context.Context) (v checkResult, _ error) {
	var live spec.Release
	for _, s := range h.steps {
		switch {
		case s.isDeployed():
			live = decode[spec.Site](s.After).Release
		case s.isService() && live.App == "":
			live = decode[spec.Service](s.After).Release
		}
	}
	if live.App == "" || live.Paused {
		return v, nil
	}
	all, err := spec.ListWorkers(ctx, h.colony, live, time.Now())
	for _, w := range all {
		v = v.and(h.worker(&w))
	}
	return v, err
}

func (h *evaluation) worker(w *spec.WorkerStatus) checkResult {
	if h.clocks.excused == nil {
		h.clocks.excused = map[string]int{}
	}
	outage := h.lostDatabase()
	if outage || w.Crashes < h.clocks.excused[w.Name] {
		h.clocks.excused[w.Name] = w.Crashes
	}
	says := func(health health, does string) checkResult {
		text := strings.TrimSpace(fmt.Sprintf("Its worker %s %s. %s", w.Name, does, w.Why.Text))
		return because(health, text, strings.TrimSpace(w.Why.Do+" Read its output: honeyant app logs "+w.App))
	}
	switch {
	case w.Crashes-h.clocks.excused[w.Name] >= spec.ManyCrashes:
		return says(broken, fmt.Sprintf("has ended %d times in a row", w.Crashes))
	case w.State == spec.WorkerStopping:
		return says(slow, "has not stopped under the release before")
	case w.State == spec.WorkerRunning, w.Machine != "":
		return checkResult{}
	case outage:
		return says(slow, "does not run")
	case h.trial.Worked && w.Crashes == 0: // the machines have changed, not the release
		return checkResult{health: unknown}
	}
	return says(failing, "does not run")
}

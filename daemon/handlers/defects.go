package handlers

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/worker"
)

// stuckAfter is how many steps in a row a job must fail before status names it.
const stuckAfter = 5

// lastingKinds are the errors that no machine, disk or bucket ends by coming back.
var lastingKinds = []honeyant.Kind{honeyant.Internal, honeyant.Corrupt, honeyant.Invalid, honeyant.NameTooLong, honeyant.TooLarge, honeyant.TooBig}

// selfReporting are the jobs whose failures have alerts of their own.
var selfReporting = []string{"backup", "drill", "bucket"}

// defectsOf returns the recent defects, and the jobs that keep failing in a way that will last.
func defectsOf(list *worker.Defects, jobs []worker.Status) (all []alerts.Defect) {
	for _, d := range list.Recent() {
		all = append(all, alerts.Defect{Work: d.Work, Cause: d.Cause})
	}
	for _, j := range jobs {
		stuck := j.Failing >= stuckAfter && slices.Contains(lastingKinds, honeyant.KindOf(j.LastErr))
		work := worker.WorkOf(j.Name)
		listed := slices.ContainsFunc(all, func(d alerts.Defect) bool { return d.Work == work })
		if stuck && !listed && !slices.Contains(selfReporting, j.Name) {
			all = append(all, alerts.Defect{Work: work, Cause: j.LastErr.Error()})
		}
	}
	return all
}

// This file turns an application's scheduled jobs off and on. A job that is off is never due, but a
// person can still ask for a run.

package spec

import (
	"context"
	"encoding/json"

	"github.com/honeyant/honeyant/api/registry"
)

// WorkerOff is the state of a worker whose release has WorkersOff.
const WorkerOff WorkerState = "off"

// StartJobsCommand starts an application's jobs and workers.
func StartJobsCommand(app string) string { return "honeyant app job start " + app }

// SwitchJobs makes up for no run that was due while a job was off.
func SwitchJobs(ctx context.Context, colony registry.Client, app string, off bool) error {
	all, err := colony.List(ctx, registry.Jobs+app+"/")
	if err != nil {
		return err
	}
	now, err := LeaderTime(ctx, colony)
	if err != nil {
		return err
	}
	for _, e := range all {
		err := colony.Update(ctx, e.Key, func(stored []byte) ([]byte, error) {
			var j Job
			if json.Unmarshal(stored, &j) != nil || j.Off == off { // it may have been removed
				return stored, nil
			}
			j.Off = off
			if !off {
				j.Since = now
			}
			return json.Marshal(j)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

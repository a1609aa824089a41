// This file reads the conversion's progress from its records, for `upgrade` and `status`. A failed
// task is never reported as done.

package convert

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// takerPatience is how long Await waits for a member to begin. None may have a mount.
	takerPatience = time.Minute
	// taskPatience is how long it waits for the next task to end.
	taskPatience = controller.FirstStart + time.Minute
	awaitPace    = 500 * time.Millisecond
)

// Progress is the state of the conversion, for people.
type Progress struct {
	Done     bool     `json:"done"`
	Untried  int      `json:"untried,omitempty"` // tasks
	Outcomes []string `json:"outcomes,omitempty"`
	Failures []string `json:"failures,omitempty"` // these are tried again

	begun bool
}

// ReadProgress takes a colony that hosts nothing for converted.
func ReadProgress(ctx context.Context, colony registry.Client) (p Progress, _ error) {
	state, err := spec.LoadConversion(ctx, colony)
	if err != nil {
		return p, err
	}
	p.Done, p.begun = state.Done, state.Done || len(state.Planned) > 0 || state.Failure != ""
	if !p.begun {
		hosts, err := spec.HostsAnything(ctx, colony)
		return Progress{Done: !hosts}, err
	}
	if state.Failure != "" {
		p.Failures = []string{state.Failure}
	}
	tasks, err := spec.ConversionTasks(ctx, colony)
	for _, task := range tasks {
		switch {
		case task.Failure != "":
			p.Failures = append(p.Failures, task.Subject+": "+task.Failure)
		case !task.Done:
			p.Untried++
		case task.Outcome != "":
			p.Outcomes = append(p.Outcomes, task.Outcome)
		}
	}
	return p, err
}

// Await returns once each task has been tried, or nothing moves any more.
func Await(ctx context.Context, call controller.Call) (Progress, error) {
	call = controller.Patient(call)
	var machines []spec.Machine
	if err := spec.HostingMachinesMethod.Query(ctx, call, &machines); err != nil {
		return Progress{}, err
	}
	hasTaker := slices.ContainsFunc(machines, func(m spec.Machine) bool {
		return m.Up && (m.Report.Allowed.Sites || m.Report.Allowed.Services)
	})
	for moved, untried := time.Now(), 0; ; {
		p, err := ReadProgress(ctx, registry.Client{Call: call})
		if p.Untried != untried {
			moved, untried = time.Now(), p.Untried
		}
		patience := takerPatience
		if p.Untried > 0 {
			patience = taskPatience
		}
		if err != nil || p.Done || !hasTaker || p.Untried == 0 && len(p.Failures) > 0 || time.Since(moved) > patience {
			return p, err
		}
		if err := wait.For(ctx, awaitPace); err != nil {
			return p, err
		}
	}
}

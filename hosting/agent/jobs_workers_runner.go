// This file runs a worker. It starts only after its release has passed the health check, and is
// told to stop when the definitions name another, since nobody could undo its changes to the data.
// Whoever changes the definitions and then finds no claim knows that it has stopped.

package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// mayStart does not ask again about a release that the worker has had: a restart needs no gateway.
func mayStart(ctx context.Context, colony registry.Client, live spec.LiveApp, state *spec.JobState, self honeyant.NodeID) (bool, error) {
	here, err := isPlace(ctx, colony, live, self)
	if !here || isPaused(live) {
		return false, err
	}
	if state.Release == live.Release {
		return true, nil
	}
	return hasPassed(ctx, colony, live)
}

// hasPassed reports whether a gate has opened on the live release. Without a site, it is enough
// that the release's command runs.
func hasPassed(ctx context.Context, colony registry.Client, live spec.LiveApp) (bool, error) {
	var machines []spec.Machine
	if err := spec.HostingMachinesMethod.Query(ctx, colony.Call, &machines); err != nil {
		return false, err
	}
	if len(live.Sites) > 0 {
		return slices.ContainsFunc(machines, func(m spec.Machine) bool {
			g := m.Report.Gate(live.Release.App)
			return g.Release == live.Release && g.State == spec.GateOpen
		}), nil
	}
	def, err := colony.Get(ctx, spec.ServiceKey(live.Service.Path))
	if err != nil || releaseOf(def) != live.Release {
		return false, err
	}
	answers := func(r spec.ServiceReport) bool {
		return r.Path == live.Service.Path && r.Version == def.Version && r.Answers
	}
	return slices.ContainsFunc(machines, func(m spec.Machine) bool { return slices.ContainsFunc(m.Report.Services, answers) }), nil
}

// runWorker is Run for a worker.
func (r *JobRunner) runWorker(ctx context.Context) error {
	start, err := r.prepareWorker(ctx)
	if start == nil {
		return err
	}
	r.id = rand.Text()
	var sent time.Time
	var end ending
	err = persist(ctx, permit, func(ctx context.Context) error {
		sent = time.Now()
		if err := r.claimWorker(ctx); err != nil {
			return err
		}
		all, err := spec.ListLiveApps(ctx, r.Colony) // a change finds the claim, or else this finds the change
		if live := all[r.Job.App]; err == nil && r.isOutdated(live) {
			end = outdated
		}
		return err
	})
	if errors.Is(err, errNotDue) {
		return nil
	}
	if err != nil {
		return err
	}
	if end == (ending{}) {
		end = r.executeWorker(ctx, start, sent)
	}
	recording, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	stopWatching := context.AfterFunc(ctx, func() {
		_ = wait.For(recording, shutdownPatience) // it fails only if the end is recorded sooner
		giveUp()
	})
	defer stopWatching()
	return persist(recording, spec.RunLostAfter, func(ctx context.Context) error { return r.record(ctx, end) })
}

// shutdownPatience is how long a worker delays its machine's shutdown, to tell the colony of its
// end. That outlasts an election. Without the news, the others wait until its claim runs out.
const shutdownPatience = 10 * time.Second

var outdated = ending{result: spec.RunStopped, why: "Its release is no longer live."}

func (r *JobRunner) isOutdated(live spec.LiveApp) bool {
	return r.Job.Worker && (live.Release != r.release || isPaused(live))
}

func (r *JobRunner) executeWorker(ctx context.Context, start StartJob, sent time.Time) ending {
	r.redefined = make(chan struct{}, 1)
	defer followAll(ctx, r.Colony, r.redefined, registry.Sites, spec.ServiceKey(spec.AppDir(r.Job.App)))()
	r.Say(fmt.Sprint("starts with release ", r.release.Number))
	end := r.execute(ctx, start, sent)
	if end.result == spec.RunOK {
		end.why = fmt.Sprintf("It exited with code 0 on %s.", r.Machine)
	}
	r.Say(strings.TrimSpace("ended. " + end.why))
	return end
}

// prepareWorker returns no StartJob if this machine is not to run the worker now.
func (r *JobRunner) prepareWorker(ctx context.Context) (StartJob, error) {
	ctx, cancel := context.WithTimeout(ctx, permit)
	defer cancel()
	all, err := spec.ListLiveApps(ctx, r.Colony)
	live, isLive := all[r.Job.App]
	if err != nil || !isLive || !r.Allowed() {
		return nil, err
	}
	r.release = live.Release
	workers, unread := spec.LoadWorkers(ctx, r.Colony, live.Release)
	stored, err := r.Colony.Get(ctx, r.Job.StateKey())
	i := slices.IndexFunc(workers, func(j spec.Job) bool { return j.JobID == r.Job })
	if i < 0 || err != nil {
		return nil, errors.Join(unread, err)
	}
	if may, err := mayStart(ctx, r.Colony, live, new(spec.DecodeJobState(stored.Value)), r.Self); !may {
		return nil, err
	}
	start, lack := r.Prepare(ctx, live, &workers[i])
	if lack != nil {
		return nil, noteObstacle(ctx, r.Colony, r.Job, LackOn(r.Machine, *lack))
	}
	return start, nil
}

func (r *JobRunner) claimWorker(ctx context.Context) error {
	now, err := spec.LeaderTime(ctx, r.Colony)
	if err != nil {
		return err
	}
	return spec.UpdateJobState(ctx, r.Colony, r.Job, func(s *spec.JobState) error {
		switch {
		case r.isMine(s): // the answer to an earlier try was lost
			s.Renewals++
		case s.Running != nil, s.NextStart(r.release, now).After(now):
			return errNotDue
		default:
			s.ClaimWorker(spec.JobRun{ID: r.id, Node: r.Self.String(), Machine: r.Machine, Began: now}, r.release)
		}
		return nil
	})
}

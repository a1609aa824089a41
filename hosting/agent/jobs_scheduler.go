// This file starts a runner when a scheduled job is due. The runner claims the run, and outlives
// the daemon. Another machine ends a claim only after seeing it unchanged for spec.RunLostAfter, by
// when the guard has killed the command. No two machines' clocks are compared.

package agent

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// restPace makes up for a lost notice while there are no jobs. It is within spec.RunLate.
	restPace = 5 * time.Minute
	// jobLookPace does that while there are some, and busyPace while one is due or runs.
	jobLookPace = 15 * time.Second
	busyPace    = 3 * time.Second
	// roundDeadline ends the wait for a dead leader.
	roundDeadline = 10 * time.Second
	// headStart lets the machine of the last run go first, so that the others start no runner.
	headStart = 2 * time.Second
	// longestJobRetry is the longest pause between runners that have not begun their run.
	longestJobRetry = 20 * time.Second
)

// Scheduler starts the runners of one machine.
type Scheduler struct {
	Colony  registry.Client // its Call also reaches service.owner
	Self    honeyant.NodeID
	Consent func() (spec.AllowedRoles, <-chan struct{})
	Changed func() <-chan struct{} // is closed at the next notice of a change in the registry
	Launch  func(context.Context, spec.JobID) *spec.Problem
	Log     *slog.Logger

	claims map[string]sighting // by the keys of the states
	turns  map[spec.JobID]nextStart
	tidy   bool // there was no state at the last look
}

// sighting is when a version of a claim was first seen.
type sighting struct {
	version uint64
	at      time.Time
}

// nextStart is when this machine next starts a runner for a due time or a request.
type nextStart struct {
	due     time.Time
	request string
	at      time.Time
	pause   time.Duration
}

// Run returns when ctx ends, and leaves the runners running.
func (s *Scheduler) Run(ctx context.Context) {
	s.claims, s.turns, s.tidy = map[string]sighting{}, map[spec.JobID]nextStart{}, true
	for ctx.Err() == nil {
		allowed, reconsidered := s.Consent()
		var changed <-chan struct{}
		var again <-chan time.Time
		if allowed.Services {
			changed = s.Changed() // before the look, or a change could fall in between
			again = s.look(ctx)
		}
		select {
		case <-changed:
		case <-again:
		case <-reconsidered:
		case <-ctx.Done():
		}
	}
}

// look returns the time for the next one.
func (s *Scheduler) look(ctx context.Context) <-chan time.Time {
	ctx, cancel := context.WithTimeout(ctx, roundDeadline)
	defer cancel()
	r := round{Scheduler: s, pause: restPace}
	if err := r.run(ctx); err != nil {
		s.Log.Debug("cannot look after the scheduled jobs", "error", err)
		r.within(busyPace)
	}
	if r.pause >= jobLookPace {
		return worker.After(r.pause)
	}
	return time.After(r.pause)
}

// round is one look at all jobs.
type round struct {
	*Scheduler
	now   time.Time               // the leader's
	live  map[string]spec.LiveApp // nil until a job is due
	pause time.Duration
}

func (r *round) within(d time.Duration) { r.pause = min(r.pause, d) }

func (r *round) run(ctx context.Context) error {
	defined, err := r.Colony.List(ctx, registry.Jobs)
	if err != nil || len(defined) == 0 && r.tidy {
		return err
	}
	r.within(jobLookPace)
	entries, err := r.Colony.List(ctx, spec.JobStatePrefix)
	if err != nil {
		return err
	}
	r.tidy = len(entries) == 0
	r.now, err = spec.LeaderTime(ctx, r.Colony)
	if err != nil {
		return err
	}
	states, err := r.watchClaims(ctx, entries)
	earlier := r.turns
	r.turns = map[spec.JobID]nextStart{}
	for _, e := range defined {
		var j spec.Job
		if json.Unmarshal(e.Value, &j) == nil && j.Check() == nil { // status tells of damage
			err = errors.Join(err, r.consider(ctx, &j, states[j.StateKey()], earlier[j.JobID]))
		}
		delete(states, registry.Locks+e.Key)
	}
	for _, e := range states { // of removed jobs
		if spec.DecodeJobState(e.Value).Running == nil {
			err = errors.Join(err, r.forget(ctx, e))
		}
	}
	return err
}

// forget asks once more, since the job may have been added after the list of jobs was read.
func (r *round) forget(ctx context.Context, state registry.Entry) error {
	job, err := r.Colony.Get(ctx, state.Key[len(registry.Locks):])
	if err != nil || job.Version != 0 {
		return err
	}
	return r.Colony.Swap(ctx, state.Key, state.Version, nil)
}

// watchClaims returns the entries by their keys, and forgets the claims that have changed.
func (r *round) watchClaims(ctx context.Context, entries []registry.Entry) (states map[string]registry.Entry, err error) {
	states = map[string]registry.Entry{}
	for _, e := range entries {
		states[e.Key] = e
		err = errors.Join(err, r.watchClaim(ctx, e))
	}
	maps.DeleteFunc(r.claims, func(key string, seen sighting) bool { return states[key].Version != seen.version })
	return states, err
}

// watchClaim ends a claim that its runner has stopped renewing.
func (r *round) watchClaim(ctx context.Context, e registry.Entry) error {
	state := spec.DecodeJobState(e.Value)
	if state.Running == nil {
		return nil
	}
	seen := r.claims[e.Key]
	if seen.version != e.Version {
		r.claims[e.Key] = sighting{e.Version, time.Now()}
		return nil
	}
	if time.Since(seen.at) < spec.RunLostAfter {
		r.within(spec.RunLostAfter - time.Since(seen.at))
		return nil
	}
	state.Lose(r.now)
	return r.swap(ctx, e, &state)
}

func (r *round) swap(ctx context.Context, old registry.Entry, state *spec.JobState) error {
	value, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return r.Colony.Swap(ctx, old.Key, old.Version, value)
}

func (r *round) consider(ctx context.Context, j *spec.Job, e registry.Entry, mine nextStart) error {
	when, err := spec.ParseSchedule(j.Schedule)
	if err != nil {
		return noteObstacle(ctx, r.Colony, j.JobID, spec.UnreadableSchedule(err))
	}
	r.within(when.Next(r.now).Sub(r.now))
	state := spec.DecodeJobState(e.Value)
	missed, due := state.Advance(j, when, r.now)
	wanted := !due.IsZero() || state.Request != nil
	if state.Running != nil || !wanted && missed.IsZero() {
		return nil
	}
	if r.live == nil {
		r.live, err = spec.ListLiveApps(ctx, r.Colony)
		if err != nil {
			r.live = nil
			return err
		}
	}
	live, isLive := r.live[j.App]
	switch {
	case !isLive && !missed.IsZero(): // nobody must take it for missed after the next deploy
		e.Key = j.StateKey()
		return r.swap(ctx, e, &state)
	case !isLive, !wanted:
		return nil
	}
	r.within(busyPace) // no notice tells of a new owner
	here, err := isPlace(ctx, r.Colony, live, r.Self)
	if !here {
		return err
	}
	return r.take(ctx, j.JobID, r.renewed(mine, &state, due, live))
}

// renewed returns a new turn if something else is due than at the last look.
func (r *round) renewed(old nextStart, state *spec.JobState, due time.Time, live spec.LiveApp) nextStart {
	t := nextStart{due: due, at: time.Now()}
	if state.Request != nil {
		t.request = state.Request.ID
	}
	if old.due.Equal(t.due) && old.request == t.request {
		return old
	}
	switch last := state.Last().Node; {
	case !live.RunsAnywhere(), last == r.Self.String():
	case last == "":
		t.at = t.at.Add(rand.N(headStart))
	default:
		t.at = t.at.Add(headStart + rand.N(headStart))
	}
	return t
}

func (r *round) take(ctx context.Context, id spec.JobID, t nextStart) error {
	if left := time.Until(t.at); left > 0 {
		r.turns[id] = t
		r.within(left)
		return nil
	}
	t.pause = wait.Next(t.pause, busyPace, longestJobRetry)
	t.at = time.Now().Add(t.pause)
	r.turns[id] = t
	if p := r.Launch(ctx, id); p != nil {
		return noteObstacle(ctx, r.Colony, id, *p)
	}
	return nil
}

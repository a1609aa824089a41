// This file starts a runner for each unclaimed worker of a live release, so a worker restarts or
// moves when its claim ends. While there are no workers and no leftover states, it lists no states.

package agent

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

// gatePace is the first pause between looks at a release's gate, of which no notice tells.
const gatePace = 250 * time.Millisecond

// Workers keeps the workers that may run on one machine. Its Colony must also reach
// hosting.machines.
type Workers struct {
	Scheduler

	records map[spec.Release][]spec.Job // they never change
	waits   map[spec.JobID]workerWait
}

// crew is an application with workers.
type crew struct {
	live    spec.LiveApp
	workers []spec.Job
}

// workerWait is this machine's wait for one start of a worker.
type workerWait struct {
	release spec.Release
	after   string // the ID of the last run
	since   time.Time
	turn    nextStart // zero until the worker may start here
}

// Run returns when ctx ends, and leaves the runners running.
func (k *Workers) Run(ctx context.Context) {
	k.claims = map[string]sighting{}
	for ctx.Err() == nil {
		allowed, reconsidered := k.Consent()
		period, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		if allowed.Services {
			running.Go(func() { k.keep(period) })
		}
		select {
		case <-reconsidered:
		case <-ctx.Done():
		}
		cancel()
		running.Wait()
	}
}

func (k *Workers) keep(ctx context.Context) {
	redefined := make(chan struct{}, 1)
	defer followAll(ctx, k.Colony, redefined, registry.Sites, registry.Services)()
	var crews []crew
	for stale := true; ctx.Err() == nil; {
		changed := k.Changed() // before the look, or a change could fall in between
		r := round{Scheduler: &k.Scheduler, pause: jobLookPace}
		limited, cancel := context.WithTimeout(ctx, roundDeadline)
		var err error
		if stale {
			crews, err = k.listCrews(limited)
			stale = err != nil
		}
		if err == nil {
			err = k.look(limited, &r, crews)
		}
		cancel()
		if err != nil {
			k.Log.Debug("cannot look after the applications' workers", "error", err)
			r.within(busyPace)
		}
		var again <-chan time.Time
		switch {
		case r.pause < jobLookPace:
			again = time.After(r.pause)
		case len(crews) > 0 || !k.tidy:
			again = worker.After(r.pause)
		default:
			changed = nil
		}
		select {
		case <-redefined:
			stale = true
		case <-changed:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// followAll wakes a channel at each change below some prefixes, until stop is called.
func followAll(ctx context.Context, colony registry.Client, wake chan struct{}, prefixes ...string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var followers sync.WaitGroup
	for _, prefix := range prefixes {
		followers.Go(func() {
			colony.Follow(ctx, prefix, func(context.Context) error {
				wait.Wake(wake)
				return nil
			}, nil)
		})
	}
	return func() {
		cancel()
		followers.Wait()
	}
}

func (k *Workers) listCrews(ctx context.Context) (crews []crew, _ error) {
	all, err := spec.ListLiveApps(ctx, k.Colony)
	if err != nil && len(all) == 0 { // else a definition is damaged, and status tells of that
		return nil, err
	}
	records := map[spec.Release][]spec.Job{}
	for _, live := range all {
		workers, known := k.records[live.Release]
		if !known {
			workers, err = spec.LoadWorkers(ctx, k.Colony, live.Release)
			if err != nil {
				return nil, err
			}
		}
		records[live.Release] = workers
		if len(workers) > 0 {
			crews = append(crews, crew{live, workers})
		}
	}
	k.records = records
	return crews, nil
}

func (k *Workers) look(ctx context.Context, r *round, crews []crew) error {
	if len(crews) == 0 && k.tidy {
		return nil
	}
	entries, err := k.Colony.List(ctx, spec.WorkerStatePrefix)
	if err != nil {
		return err
	}
	k.tidy = len(entries)+len(crews) == 0
	r.now, err = spec.LeaderTime(ctx, k.Colony)
	if err != nil {
		return err
	}
	states, err := r.watchClaims(ctx, entries)
	earlier := k.waits
	k.waits, k.turns = map[spec.JobID]workerWait{}, map[spec.JobID]nextStart{}
	for _, c := range crews {
		for _, w := range c.workers {
			state := spec.DecodeJobState(states[w.StateKey()].Value)
			delete(states, w.StateKey())
			if state.Running == nil && !isPaused(c.live) {
				err = errors.Join(err, k.offer(ctx, r, w.JobID, c.live, &state, earlier[w.JobID]))
			}
		}
	}
	for _, e := range states {
		err = errors.Join(err, k.forget(ctx, e, r.now))
	}
	return err
}

// forget spares a fresh state, since another machine may know of a release that this one does not.
func (k *Workers) forget(ctx context.Context, e registry.Entry, now time.Time) error {
	if spec.DecodeJobState(e.Value).Running != nil || now.Sub(e.Modified).Abs() < spec.RunLostAfter {
		return nil
	}
	return k.Colony.Swap(ctx, e.Key, e.Version, nil)
}

// offer starts a runner once it is this machine's turn.
func (k *Workers) offer(ctx context.Context, r *round, id spec.JobID, live spec.LiveApp, state *spec.JobState, w workerWait) error {
	last := state.Last()
	if w.release != live.Release || w.after != last.ID {
		w = workerWait{release: live.Release, after: last.ID, since: time.Now()}
	}
	defer func() { k.waits[id] = w }()
	if pause := state.NextStart(live.Release, r.now).Sub(r.now); pause > 0 {
		r.within(pause)
		return nil
	}
	r.within(min(gatePace+time.Since(w.since)/20, busyPace))
	if may, err := mayStart(ctx, k.Colony, live, state, k.Self); !may {
		return err
	}
	if w.turn.at.IsZero() {
		w.turn.at = time.Now()
		if live.RunsAnywhere() && last.Node != k.Self.String() { // so that one machine starts a runner
			w.turn.at = w.turn.at.Add(gatePace + rand.N(headStart))
		}
	}
	err := r.take(ctx, id, w.turn)
	w.turn = k.turns[id]
	return err
}

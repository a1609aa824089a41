// This file watches the health of an open change. Only the time in which this leader has seen it
// fail counts, so a new leader starts the period anew, and a stalled colony rolls nothing back.

package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/human"
)

const (
	// The pause between rounds grows from quickPace after a request to slowPace.
	quickPace = 250 * time.Millisecond
	slowPace  = 2 * time.Second
	// It grows from urgentPace while visitors wait for a stop, which often takes less than 0.1 s.
	urgentPace = 10 * time.Millisecond
	// roundDeadline bounds a round. The next one goes on with a large change.
	roundDeadline = time.Minute
	// longestTick is the most that one round counts.
	longestTick = 5 * time.Second
	// slowPatience is how long signs of progress hold up the clock. They may mislead.
	slowPatience = 30 * time.Minute
	// staleAfter its trial, a change that has worked is kept: what fails then has another cause.
	staleAfter = time.Hour
	// abandonAfter its trial, a change on which no machine has reported is left as it is.
	abandonAfter = 24 * time.Hour
)

// health is how a change fares at one moment, from good to bad.
type health int

const (
	well    health = iota
	unknown        // no clock runs
	slow           // it does not work yet, but there is progress
	failing        // its time of trial runs
	broken         // more time would not help
	untried        // nor would it tell more
)

type checkResult struct {
	health health
	why    []spec.Problem
}

func because(h health, text, do string) checkResult {
	return checkResult{h, []spec.Problem{{Text: text, Do: do}}}
}

// and returns the worse one.
func (v checkResult) and(other checkResult) checkResult {
	switch {
	case other.health > v.health:
		return other
	case other.health == v.health:
		v.why = append(v.why, other.why...)
	}
	return v
}

// shorten makes what machines have said fit into a record.
func shorten(why []spec.Problem) (short []spec.Problem) {
	for _, p := range why[:min(len(why), 4)] {
		short = append(short, spec.Problem{Text: fmt.Sprintf("%.500s", p.Text), Do: fmt.Sprintf("%.300s", p.Do)})
	}
	return short
}

// clocks are what this leader has seen of one change.
type clocks struct {
	last time.Time
	tick time.Duration // since the round before

	age, well, slow, failed time.Duration
	unasked                 time.Duration // of a pause
	stopping                bool          // the last round has found a pause that waits for a stop
	warming, faulty         time.Duration // for which visitors have waited for a part of a service
	services                map[string]*serviceClocks
	releases                map[string]*releaseClocks // by the key of a site
	excused                 map[string]int            // by worker: its crashes while a database was down
}

func (c *clocks) advance() {
	now := time.Now()
	c.tick = min(now.Sub(c.last), longestTick)
	c.last = now
	c.age += c.tick
}

func (c *clocks) count(h health) {
	if h == well {
		c.well += c.tick
		return
	}
	c.well = 0
	switch {
	case h == slow && c.slow < slowPatience:
		c.slow += c.tick
	case h >= slow:
		c.failed += c.tick
	}
}

// Run stores and watches the changes until ctx ends. It rests while none is open.
func (k *Coordinator) Run(ctx context.Context) {
	k.led.Store(new(time.Now()))
	seen := map[string]*clocks{}
	for woken := time.Now(); ; {
		var again <-chan time.Time
		open, err := k.round(ctx, seen)
		if err != nil {
			k.Log.Debug("cannot look after the changes of sites and services", "error", err)
		}
		if open || err != nil {
			again = time.After(roundPace(seen, time.Since(woken)))
		}
		select {
		case <-k.wake:
			woken = time.Now()
		case <-again:
		case <-ctx.Done():
			return
		}
	}
}

// roundPace returns the time until the next round, some time after the last request.
func roundPace(seen map[string]*clocks, since time.Duration) time.Duration {
	pace := min(quickPace+since/20, slowPace)
	for _, c := range seen {
		if c.stopping {
			pace = min(pace, urgently(c.age))
		}
	}
	return pace
}

// urgently returns a pause between two questions that prolongs a wait by a tenth at most.
func urgently(waited time.Duration) time.Duration { return urgentPace + waited/10 }

func (k *Coordinator) round(ctx context.Context, seen map[string]*clocks) (open bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, roundDeadline)
	defer cancel()
	stored := map[string]bool{} // before the look
	err := k.with(ctx, func(b *registryState) error {
		for _, t := range b.trials {
			if len(t.Steps) > 0 { // also one that has just ended: the next round deletes its plan
				stored[t.ID] = true
			}
		}
		return nil
	})
	if err != nil {
		return true, err
	}
	maps.DeleteFunc(seen, func(id string, _ *clocks) bool { return !stored[id] })
	if len(stored) == 0 {
		k.asked.Clear()
		return false, nil
	}
	now, err := k.look(ctx) // without the turn: it takes seconds if a machine has just failed
	if err != nil {
		return true, err
	}
	return true, k.with(ctx, func(b *registryState) error {
		for _, t := range b.open() {
			if !stored[t.ID] {
				continue
			}
			if seen[t.ID] == nil {
				seen[t.ID] = &clocks{last: time.Now(), services: map[string]*serviceClocks{}, releases: map[string]*releaseClocks{}}
			}
			h := &evaluation{Coordinator: k, state: b, now: now, trial: t, clocks: seen[t.ID]}
			if err := h.hold(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// evaluation judges one change by one look.
type evaluation struct {
	*Coordinator
	state  *registryState
	now    *look
	trial  *pendingChange
	clocks *clocks
	steps  []step // that are in force
}

func (h *evaluation) hold(ctx context.Context) error {
	t, b := h.trial, h.state
	h.clocks.advance()
	h.clocks.stopping = false
	var waits bool
	h.steps, waits = b.live(t)
	overdue := time.Since(t.Began) - t.Trial
	switch {
	case waits:
		clear(h.clocks.services)
		clear(h.clocks.releases)
		return nil
	case !slices.ContainsFunc(h.steps, func(s step) bool { return len(s.After) > 0 || t.Pause }):
		return h.end(ctx, b, t, spec.Replaced)
	case t.Pause:
		return h.holdPause(ctx)
	case t.Worked && overdue > staleAfter:
		return h.end(ctx, b, t, spec.Kept)
	}
	v := h.judge()
	if v.health == unknown && overdue > abandonAfter {
		v = because(untried, "No machine has reported on it.", "See: honeyant status")
	}
	v, err := h.checkVisitors(ctx, v)
	if err != nil {
		return err
	}
	if v.health == well {
		v, err = h.workers(ctx)
	}
	if err != nil {
		return err
	}
	h.clocks.count(v.health)
	return h.decide(ctx, v)
}

func (h *evaluation) judge() (v checkResult) {
	for _, s := range h.steps {
		switch {
		case s.isService():
			v = v.and(h.service(s))
		case s.Key == spec.DNSProviderKey:
			v = v.and(h.provider())
		}
	}
	started := v.health == well
	v = v.and(h.releases(v.health)).and(h.loading())
	visitors := h.visitors()
	if !started { // its sites fail for as long as a service starts
		return v
	}
	return v.and(visitors)
}

func (h *evaluation) decide(ctx context.Context, v checkResult) error {
	t, b, c := h.trial, h.state, h.clocks
	switch {
	case v.health == untried:
		t.Why = v.why
		return h.end(ctx, b, t, spec.Failed)
	case v.health == broken:
		return h.fail(ctx, b, t, v.why)
	case v.health >= slow && c.failed >= t.Trial:
		late := spec.Problem{Text: fmt.Sprintf("It has not worked within %s.", human.Duration(t.Trial))}
		if t.reversible() {
			late.Do = "To give it more time, add --trial 10m. To keep it in any case, add --trial 0."
		}
		return h.fail(ctx, b, t, append(v.why[:min(len(v.why), 3)], late))
	case v.health != well || c.well < h.steady():
		return nil
	}
	watched := c.well >= Watch || !h.needsWatch()
	if t.Worked && !watched {
		return nil
	}
	if err := h.noteWorked(ctx); err != nil {
		return err
	}
	t.Worked = true
	if watched {
		return h.end(ctx, b, t, spec.Kept)
	}
	return h.journal.set(ctx, t, spec.Working)
}

// steady is how long the change must work before its command may say so.
func (h *evaluation) steady() (d time.Duration) {
	for _, s := range h.steps {
		switch {
		case s.isDeployed() && s.isStatic():
			d = max(d, min(h.Steady, staticSteady))
		case s.isDeployed():
			d = h.Steady
		case !s.isService():
		case h.isFollowed(s):
			return probeTime
		case s.Write || s.reversible():
			d = h.Steady
		}
	}
	return d
}

// needsWatch is false after an import, since the machine has then given its own sites up.
func (h *evaluation) needsWatch() bool {
	t := h.trial
	runs := func(s step) bool { return s.isService() || s.isDeployed() }
	return t.reversible() && !t.Import && (len(t.Served) > 0 || slices.ContainsFunc(h.steps, runs))
}

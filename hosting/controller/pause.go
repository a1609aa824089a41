// This file pauses a service, by a change that removes its definition and is always rolled back. So
// no service stays stopped because a command or a leader has died. A procedure's pause lasts until
// the procedure ends.

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// pauseLease is how long a pause lasts after its command has last asked for it.
	pauseLease = 30 * time.Second
	// stopPatience comes on top of a service's own time to stop. It allows for its hook.
	stopPatience = time.Minute
)

func (h *evaluation) holdPause(ctx context.Context) error {
	t, c := h.trial, h.clocks
	c.unasked += c.tick
	_, asked := h.asked.LoadAndDelete(t.ID)
	if asked || t.Worked && h.Restoring != nil && h.Restoring() {
		c.unasked = 0
	}
	p, err := h.holder(ctx, t.ID)
	if err != nil {
		return err
	}
	if p != nil {
		c.unasked = 0
		if err := h.tellOfStuck(ctx, p); err != nil {
			return err
		}
	}
	if c.unasked >= pauseLease {
		why := spec.Problem{Text: "The command that had stopped it has gone.", Do: "See whether it has the data that you want. If not, repeat that restore or rollback."}
		return h.fail(ctx, h.state, t, []spec.Problem{why})
	}
	if t.Worked {
		return nil
	}
	c.stopping = true
	for _, s := range h.steps {
		if s.isSite() {
			if h.mayServe(s) && c.age < stopPatience { // a machine that is silent for so long has no files
				return nil
			}
			continue
		}
		var owner honeyant.NodeID
		err := spec.ServiceOwnerMethod.Call(ctx, h.Call, s.path(), &owner)
		gone := errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.NotDir)
		switch {
		case (err == nil || gone) && owner == 0 && len(h.now.service(s.path()).Standby) == 0 && !h.mayHaveUnheardCopies(s):
		case c.age < stopPatience+2*decode[spec.Service](s.Before).StopTimeout:
			return nil
		default:
			why := spec.Problem{Text: fmt.Sprintf("The service in %s has not stopped.", s.path()), Do: "See: honeyant service ls"}
			return h.fail(ctx, h.state, t, []spec.Problem{why})
		}
	}
	t.Worked, c.stopping = true, false
	return h.journal.set(ctx, t, spec.Working)
}

// holder returns the open procedure to which a pause belongs, or nil.
func (k *Coordinator) holder(ctx context.Context, pause string) (*Procedure, error) {
	open, err := OpenProcedures(ctx, k.Call)
	for _, p := range open {
		if p.PauseID() == pause {
			return &p, nil
		}
	}
	return nil, err
}

// tellOfStuck lets status say why a pause does not end.
func (h *evaluation) tellOfStuck(ctx context.Context, p *Procedure) error {
	var why []spec.Problem
	if p.Stuck != "" {
		do := "Mend that."
		if h.trial.App != "" {
			do += " To give up: honeyant app rm " + h.trial.App
		}
		why = shorten([]spec.Problem{{Text: p.Stuck, Do: cmp.Or(p.Advice, do)}})
	}
	if slices.Equal(why, h.trial.Why) {
		return nil
	}
	h.trial.Why = why
	return h.journal.set(ctx, h.trial, h.trial.State)
}

// WhileStopped returns the steps of a procedure that stops services, works on their files, and lets
// them start again, also after a failure.
func (c *Client) WhileStopped(p *Procedure, paths []string, work func(context.Context) error) []Step {
	stop := func(ctx context.Context) error { return c.Pause(ctx, Request{ID: p.PauseID(), Pause: paths}) }
	start := func(ctx context.Context) error { return c.EndPause(ctx, p.PauseID()) }
	return []Step{{Do: stop, Undo: start}, {Do: work}, {Do: start, Final: true}}
}

// Pause returns once all has stopped. A change may take the pause's place: see Request.Ends.
func (c *Client) Pause(ctx context.Context, r Request) error {
	r = c.complete(r)
	if _, err := c.send(ctx, ChangeProposeMethod, r); err != nil {
		return err
	}
	pause, err := c.follow(ctx, r.ID)
	if err == nil && pause.State != spec.Working {
		return errors.New(Explain(pause))
	}
	return err
}

// EndPause lets all start again.
func (c *Client) EndPause(ctx context.Context, id string) error {
	return ChangeResumeMethod.Call(ctx, Patient(c.Call), id, nil)
}

func (c *Client) keepPaused(ctx context.Context, id string) {
	for wait.For(ctx, pauseLease/10) == nil {
		_ = ChangeGetMethod.Call(ctx, c.Call, id, nil) // if it lapses, the owner refuses the work
	}
}

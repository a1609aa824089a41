// This file starts a procedure and follows it. Once it is in the registry, it goes on without the
// command.

package controller

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// takerPatience is how long a command waits for a member to begin. None may have a mount.
	takerPatience = 15 * time.Second
	// abandonPatience outlasts a try that waits in vain for a database's server.
	abandonPatience = 10 * time.Minute
	// maxOrder leaves the rest of a procedure's record to its results.
	maxOrder = registry.MaxValue - 12<<10
)

// ErrStuck is a part of the error for a procedure that can neither go on nor be undone for now.
var ErrStuck = errors.New("the change is neither finished nor undone")

// errNotBegun is a part of the error for a procedure that the colony could not take.
var errNotBegun = errors.New("nothing was changed")

// CanBeStored reports whether the procedure fits into a record. If not, the command takes the
// steps, and nobody goes on with one that has failed.
func (p *Procedure) CanBeStored() bool {
	return len(p.Order) <= spec.MaxPacked && len(encode(p)) <= maxOrder
}

// Perform returns when a procedure has ended or is stuck, and leaves its last state in p.
func (c *Client) Perform(ctx context.Context, p *Procedure, script Script, say func(string)) error {
	return c.perform(ctx, p, script, say, p.CanBeStored())
}

func (c *Client) perform(ctx context.Context, p *Procedure, script Script, say func(string), store bool) error {
	steps, err := script(&Client{Call: Patient(c.Call), Mount: c.Mount, Warn: p.Warn}, p)
	if err != nil {
		return err
	}
	told := 0
	tell := func() {
		for ; told <= p.Next && !p.Undoing; told++ {
			if steps[told].Say != "" {
				say(steps[told].Say)
			}
		}
	}
	if store {
		err = c.followProcedure(ctx, p, script, tell)
	} else {
		c.performHere(ctx, p, steps, tell, say)
	}
	for line := range strings.Lines(p.Warning) {
		c.Warn(strings.TrimSpace(line))
	}
	switch {
	case err != nil:
		return err
	case p.Stuck != "":
		return fmt.Errorf("%w: %s", ErrStuck, strings.TrimSpace(p.Failure+"\n"+p.Stuck))
	case p.Undoing:
		return honeyant.E("", p.Class, "", errors.New(p.Failure))
	}
	return nil
}

// PerformAnyhow is Perform for a change that must also work in a colony which has no room for a
// procedure's record or lock. The command then takes the steps.
func (c *Client) PerformAnyhow(ctx context.Context, p *Procedure, script Script, say func(string)) error {
	err := c.Perform(ctx, p, script, say)
	if !errors.Is(err, errNotBegun) {
		return err
	}
	p.version = 0
	return c.perform(ctx, p, script, say, false)
}

// performHere is for a procedure without a record.
func (c *Client) performHere(ctx context.Context, p *Procedure, steps []Step, tell func(), say func(string)) {
	forget := context.AfterFunc(ctx, func() { say("Finishing the change first, since the colony cannot go on with this one...") })
	defer forget()
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	go c.keepPaused(work, p.PauseID())
	for !p.Ended && p.Stuck == "" {
		tell()
		_ = p.advance(work, steps) // it is in p.Stuck
	}
}

func (c *Client) followProcedure(ctx context.Context, p *Procedure, script Script, tell func()) error {
	call := Patient(c.Call)
	if err := p.begin(ctx, call); err != nil {
		return err
	}
	for began := time.Now(); ; {
		now, err := loadProcedure(ctx, call, p.Dir)
		switch {
		case ctx.Err() != nil:
			return errors.New("interrupted. The colony goes on with the change; see: honeyant status")
		case err != nil:
			return fmt.Errorf("%w. The colony goes on with the change; see: honeyant status", err)
		case now.ID != p.ID:
			return errors.New("the colony no longer knows this change; see: honeyant status")
		}
		*p = *now
		tell()
		switch {
		case p.Ended:
			_ = p.forget(ctx, call) // the next one takes its place in any case
			return nil
		case p.Stuck != "":
			return nil
		case p.Takers == 0 && time.Since(began) > takerPatience:
			err := c.Resume(context.WithoutCancel(ctx), p.Dir, map[string]Script{p.Kind: script})
			if err != nil && p.forget(ctx, call) == nil { // else it has begun, and the record tells more
				return fmt.Errorf("%w: %w", errNotBegun, err)
			}
		}
		_ = wait.For(ctx, quickPace) // the loop sees the end
	}
}

func (p *Procedure) begin(ctx context.Context, call Call) error {
	earlier, err := loadProcedure(ctx, call, p.Dir)
	if err != nil {
		return err
	}
	if earlier.isOpen() {
		return invalid("another change of %s is under way; wait for its end, and try again", p.Dir)
	}
	p.version = earlier.version
	err = p.save(ctx, call)
	switch {
	case errors.Is(err, errOvertaken): // a member may have begun already; the next read tells
		return nil
	case errors.Is(err, honeyant.Invalid), errors.Is(err, honeyant.NoSpace):
		return fmt.Errorf("%w: %w", errNotBegun, err)
	}
	return err
}

func (p *Procedure) forget(ctx context.Context, call Call) error {
	return registry.Client{Call: call}.Swap(ctx, procedureKey(p.Dir), p.version, nil)
}

// Withdraw ends a procedure that holds no pause, at once: the next call of the process that works
// on it fails. It returns the last state, or nil if the procedure is past the step until.
func (c *Client) Withdraw(ctx context.Context, p *Procedure, until int) (*Procedure, error) {
	call := Patient(c.Call)
	var last *Procedure
	for {
		now, err := loadProcedure(ctx, call, p.Dir)
		switch {
		case err != nil:
			return nil, err
		case !now.IsStored(): // a repeated write conflicts with itself
			return last, nil
		case !now.isOpen() || now.ID != p.ID || now.Next > until:
			return nil, nil
		}
		last = now
		err = last.forget(ctx, call)
		if !errors.Is(err, honeyant.Conflict) {
			return last, err
		}
	}
}

// Abandon gives up a procedure that is stuck, and removes the definitions that it has paused. So
// nothing starts on data that are half restored. It waits for the present try, and reports false if
// that has got further. disarm withdraws what a process that has lost its lock could still use.
func (c *Client) Abandon(ctx context.Context, p *Procedure, keys []string, disarm func(context.Context) error) (bool, error) {
	patience, cancel := context.WithTimeout(ctx, abandonPatience)
	defer cancel()
	unlock, err := fsutil.PollLock(patience, p.File(c.Mount), lockPace/10) // to get ahead of the members
	if errors.Is(err, context.DeadlineExceeded) {
		return false, invalid("a machine is still working on the change of %s, so nothing was removed; try again later", p.Dir)
	}
	if err != nil {
		return false, err
	}
	defer unlock()
	call := Patient(c.Call)
	now, err := OpenProcedure(ctx, call, p.Dir)
	if now == nil || now.ID != p.ID || now.Stuck == "" {
		return false, err
	}
	now.Takers++
	if err := now.save(ctx, call); err != nil {
		return false, err
	}
	if err := disarm(ctx); err != nil {
		return false, err
	}
	if len(keys) > 0 {
		if _, err := c.Try(ctx, Request{Drop: keys, Ends: p.PauseID(), Keep: true}); err != nil {
			return false, err
		}
	}
	err = now.forget(ctx, c.Call)
	return err == nil, err
}

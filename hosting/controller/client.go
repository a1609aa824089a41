// This file asks the leader for a change, and waits for the outcome. Each call can be repeated, so
// a change of leader only costs time.

package controller

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/wait"
)

// leaderPatience is how long a call waits for the next leader.
const leaderPatience = time.Minute

// Client makes changes through a daemon. It is not safe for concurrent use.
type Client struct {
	Call  Call
	Mount string // of this machine, or "" if it has none

	Warn func(string) // may be nil
	// Waiting is called now and then while a change is tried. An error ends the wait. May be nil.
	Waiting func() error

	actual map[string]string
}

// Check refuses what Try would refuse at once, and changes nothing.
func (c *Client) Check(ctx context.Context, r Request) error {
	r = c.complete(r)
	_, err := c.send(ctx, ChangeCheckMethod, r)
	return err
}

// Try returns a change once it works or has ended. After a refusal, it has no ID.
func (c *Client) Try(ctx context.Context, r Request) (spec.Change, error) {
	r = c.complete(r)
	reply, err := c.send(ctx, ChangeProposeMethod, r)
	if mayPass(err) || errors.Is(err, context.Canceled) {
		return spec.Change{ID: r.ID}, fmt.Errorf("the change may be stored: %w", err)
	}
	if err != nil {
		return spec.Change{}, err
	}
	for _, text := range reply.Warnings {
		if c.Warn != nil {
			c.Warn(text)
		}
	}
	change, err := c.follow(ctx, r.ID)
	if err != nil {
		return spec.Change{ID: r.ID}, fmt.Errorf("%w. The colony goes on with the change; see: honeyant status", err)
	}
	return change, nil
}

func (c *Client) complete(r Request) Request {
	if c.actual == nil {
		c.actual = map[string]string{}
	}
	r.ID, r.Mount, r.Actual = cmp.Or(r.ID, newID()), c.Mount, c.actual
	return r
}

func newID() string { return rand.Text() }

// send looks at the directories for which the leader asks.
func (c *Client) send(ctx context.Context, method endpoint.Method[Request, Reply], r Request) (Reply, error) {
	for {
		var reply Reply
		err := method.Call(ctx, Patient(c.Call), r, &reply)
		if err != nil || len(reply.Unresolved) == 0 {
			return reply, err
		}
		for _, dir := range reply.Unresolved {
			r.Actual[dir] = Actual(c.Mount, dir)
		}
	}
}

// Actual returns where a path from the volume's root leads on this machine. It need not exist.
func Actual(mount, dir string) string {
	if mount == "" {
		return dir
	}
	found, err := filepath.EvalSymlinks(filepath.Join(mount, dir))
	switch parent := filepath.Dir(dir); {
	case err == nil:
		return found
	case parent == dir:
		return mount
	default:
		return filepath.Join(Actual(mount, parent), filepath.Base(dir))
	}
}

func (c *Client) follow(ctx context.Context, id string) (spec.Change, error) {
	for began := time.Now(); ; {
		waited := time.Since(began)
		_ = wait.For(ctx, min(urgently(waited), quickPace/5+waited/40, time.Second)) // see below
		var change spec.Change
		err := ChangeGetMethod.Call(ctx, Patient(c.Call), id, &change)
		if ctx.Err() != nil {
			return change, errors.New("interrupted")
		}
		if err == nil && change.State == spec.Trying && c.Waiting != nil {
			err = c.Waiting()
		}
		if err != nil || change.State == spec.Working || !change.State.Open() {
			return change, err
		}
	}
}

// mayPass reports whether a call has found no leader, or has lost it.
func mayPass(err error) bool {
	return errors.Is(err, honeyant.Unavailable) || errors.Is(err, honeyant.NotLeader) || errors.Is(err, honeyant.Superseded) || errors.Is(err, context.DeadlineExceeded)
}

// Patient returns a Call that waits for the next leader.
func Patient(leader Call) Call {
	return func(ctx context.Context, method string, params, result any) error {
		return patiently(ctx, leader, method, params, result)
	}
}

func patiently(ctx context.Context, leader Call, method string, params, result any) error {
	for began := time.Now(); ; {
		err := leader(ctx, method, params, result)
		if !mayPass(err) || time.Since(began) > leaderPatience || wait.For(ctx, time.Second) != nil {
			return err
		}
	}
}

// Works reports whether a change that Try has returned is in force, and was seen to work.
func Works(c spec.Change) bool { return c.State == spec.Working || c.State == spec.Kept }

// Explain says why a change does not work, with a line for each reason.
func Explain(c spec.Change) string {
	if c.State == spec.Replaced {
		return "somebody else has changed or removed " + c.Subject() + " meanwhile"
	}
	var lines []string
	for _, p := range c.Why {
		lines = append(lines, strings.TrimSpace(p.Text+" "+p.Do))
	}
	return strings.Join(lines, "\n")
}

// This file is a runner's client of the fail-over scheduler, through its machine's daemon. Calls
// name the directory by its path in the colony, so they need no mount.

package failover

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/wait"
)

// findDeadline bounds Find.
const findDeadline = 30 * time.Second

// Find asks a daemon for the directory at an absolute path on one of its mounts.
func Find(ctx context.Context, daemon *api.Client, path string) (p Place, err error) {
	ctx, cancel := context.WithTimeout(ctx, findDeadline)
	defer cancel()
	err = ServiceFindMethod.Call(ctx, daemon.Call, api.OwnerRequest{Path: parse.EscapePath(path)}, &p)
	return p, err
}

// Client is the Colony of a directory. It names that from the volume's root, because a daemon that
// has just started does not know its mounts yet.
type Client struct {
	// Call is api.Client.Call.
	Call    func(ctx context.Context, method string, params, result any) error
	Place   Place
	Timeout time.Duration
	Health  *Health // of the Runner
	Forward bool    // see Report

	Candidate Candidate          // nil unless the colony has stored the service
	Judged    func(start string) // gets each Order.Start, and does not wait; may be nil
}

// Candidate is the machine of a stored service. Its methods do not wait.
type Candidate interface {
	Standing(running bool) MachineState
	// Check begins a check of the settings, unless it has done so for that number.
	Check(number int64)
}

func (c Client) report(running bool) Report {
	r := Report{Place: c.Place, Running: running, Timeout: c.Timeout}
	if c.Health != nil {
		r.Listener = Listener{Port: c.Health.Port, Answers: c.Health.Serves(), Forward: c.Forward}
	}
	if c.Candidate != nil {
		r.Standing = c.Candidate.Standing(running)
	}
	return r
}

// Report implements Colony.
func (c Client) Report(ctx context.Context, running bool) (o Order, err error) {
	ctx = socket.Regular(ctx)
	err = ServiceReportMethod.Call(ctx, c.Call, c.report(running), &o)
	if c.Judged != nil && o.Start != "" {
		c.Judged(o.Start)
	}
	if c.Candidate != nil && o.Check != 0 {
		c.Candidate.Check(o.Check)
	}
	return o, err
}

// Depart is for Runner.Depart.
func (c Client) Depart(ctx context.Context) {
	if c.Candidate == nil { // only a stored service is paused
		return
	}
	r := c.report(false)
	r.Last = true
	_ = ServiceReportMethod.Call(ctx, c.Call, r, nil) // see departDeadline
}

// Take implements Colony.
func (c Client) Take(ctx context.Context, force bool) (uint64, error) {
	var o api.Ownership
	err := api.OwnerTakeMethod.Call(ctx, c.Call, api.OwnerRequest{Path: c.Place.Path, InVolume: true, Holder: Holder, Force: force}, &o)
	if api.Owned(err) {
		return 0, nil
	}
	return o.Epoch, err
}

// Release implements Colony. It waits for a daemon that restarts.
func (c Client) Release(ctx context.Context, epoch uint64) error {
	for {
		err := api.OwnerReleaseMethod.Call(ctx, c.Call, api.OwnerRequest{Path: c.Place.Path, InVolume: true, Epoch: epoch}, nil)
		if !errors.Is(err, honeyant.Unavailable) || wait.For(ctx, pace) != nil {
			return err
		}
	}
}

// Stay implements Colony.
func (c Client) Stay(ctx context.Context, epoch uint64, d time.Duration) error {
	return ServiceStayMethod.Call(ctx, c.Call, Stay{Report: c.report(false), Epoch: epoch, For: d}, nil)
}

// HandOver implements Colony.
func (c Client) HandOver(ctx context.Context, epoch uint64) error {
	return api.ServiceHandOverMethod.Call(ctx, c.Call, api.HandOverRequest{Dir: c.Place.Dir, Epoch: epoch}, nil)
}

// Activity implements Colony.
func (c Client) Activity(ctx context.Context) (a Activity, err error) {
	err = ServiceActivityMethod.Query(socket.Regular(ctx), c.Call, &a)
	return a, err
}

// Ended implements Colony.
func (c Client) Ended(ctx context.Context, e End) (exits int, err error) {
	e.Dir = c.Place.Dir
	err = ServiceEndedMethod.Call(ctx, c.Call, e, &exits)
	return exits, err
}

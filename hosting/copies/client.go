// This file is the failover.Colony of one copy. It owns nothing, so a take always succeeds.

package copies

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// An exit after steadyAfter begins a new row. The pause doubles with each, up to longestRest.
	steadyAfter = time.Minute
	firstRest   = 500 * time.Millisecond
	longestRest = 30 * time.Second
	// farewellDeadline bounds the last report. Without it, the board waits for the timeout.
	farewellDeadline = 2 * time.Second
)

// Client reports on one copy. Safe for concurrent use.
type Client struct {
	// Call is api.Client.Call.
	Call    func(ctx context.Context, method string, params, result any) error
	Named   spec.Release
	Port    int
	Timeout time.Duration
	Health  *failover.Health // of the Runner; nil without a port
	// Memory returns the copy's and the machine's free memory, and Heard gets each order. Neither
	// may wait.
	Memory func() (used, free int64)
	Heard  func(Order)

	mu       sync.Mutex
	began    time.Time // the program that runs, or zero
	draining bool
	served   bool
	spare    bool // the last order was to wait
	exits    int
	failure  string
	rested   time.Time
}

// Runs reports whether the copy has processes.
func (c *Client) Runs() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.began.IsZero()
}

// Answers reports whether it serves at its port. Without one, it must have run for a moment.
func (c *Client) Answers() bool { return c.report().Answers }

func (c *Client) report() Report {
	const settled = 2 * time.Second
	c.mu.Lock()
	defer c.mu.Unlock()
	r := Report{Release: c.Named, Port: c.Port, Timeout: c.Timeout, Running: !c.began.IsZero(), Draining: c.draining, Served: c.served}
	r.Answers = r.Running && time.Since(c.began) >= settled
	if c.Health != nil {
		r.Answers = r.Running && c.Health.Serves()
	}
	if r.Answers && time.Since(c.began) >= steadyAfter {
		c.exits, c.failure = 0, ""
	}
	r.Exits, r.Failure, r.Resting = c.exits, c.failure, time.Now().Before(c.rested)
	r.Memory, r.Free = c.Memory()
	return r
}

// Report implements failover.Colony. A spare machine reports only at each pulse.
func (c *Client) Report(ctx context.Context, _ bool) (failover.Order, error) {
	c.mu.Lock()
	idles := c.spare && c.served && c.exits == 0
	c.mu.Unlock()
	if idles {
		_ = wait.For(ctx, worker.UntilNext(worker.Pulse)) // then the call fails
	}
	var o Order
	if err := ReportMethod.Call(socket.Regular(ctx), c.Call, c.report(), &o); err != nil {
		return failover.Order{}, err
	}
	c.mu.Lock()
	c.served, c.spare = o.Served == c.Named, o.Verb == failover.Wait
	c.mu.Unlock()
	c.Heard(o)
	return o.Order, nil
}

// Close tells the board that the copy's runner has ended.
func (c *Client) Close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), farewellDeadline)
	defer cancel()
	r := c.report()
	r.Gone = true
	_ = ReportMethod.Call(ctx, c.Call, r, nil) // see farewellDeadline
}

// Take implements failover.Colony.
func (c *Client) Take(context.Context, bool) (uint64, error) { return 1, nil }

// Release implements failover.Colony.
func (c *Client) Release(context.Context, uint64) error { return nil }

// Stay implements failover.Colony.
func (c *Client) Stay(context.Context, uint64, time.Duration) error { return nil }

// HandOver implements failover.Colony.
func (c *Client) HandOver(context.Context, uint64) error {
	return errors.New("a copy restarts on its own machine")
}

// Activity implements failover.Colony.
func (c *Client) Activity(ctx context.Context) (failover.Activity, error) {
	return failover.Client{Call: c.Call}.Activity(ctx)
}

// Ended implements failover.Colony. The next report tells the board.
func (c *Client) Ended(_ context.Context, e failover.End) (exits int, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Kind == failover.Killed { // it is told again to each leader, and is no fault of the program
		return c.exits, nil
	}
	c.rested = time.Now().Add(wait.Nth(c.exits, firstRest, longestRest))
	c.exits++
	c.failure = e.Cause
	return c.exits, nil
}

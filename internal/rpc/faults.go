package rpc

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/failpoint"
	"github.com/honeyant/honeyant/internal/wait"
)

// faultDelay is how late a late request or reply is: many round trips, but less than a lease lasts.
const faultDelay = 100 * time.Millisecond

var errInjected = errors.New("injected fault")

// callLate fails a call at once and carries it out later, like a connection that breaks while the
// request is on its way.
func (c *Client) callLate(conn *callConn, m Method, req []byte) error {
	req = bytes.Clone(req)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.wg.Go(func() {
			ctx, cancel := context.WithTimeout(c.ctx, 2*faultDelay)
			defer cancel()
			delay(ctx)
			_, _ = conn.call(ctx, m, req) // nobody waits for the outcome
		})
	}
	return unavailable("rpc.Call", conn.node, errInjected)
}

// disturb passes on the outcome of a call, unless a fault point loses or delays it.
func disturb(ctx context.Context, node honeyant.NodeID, reply []byte, err error) ([]byte, error) {
	switch {
	case failpoint.LostReply.Hit():
		return nil, unavailable("rpc.Call", node, errInjected)
	case failpoint.LateReply.Hit():
		delay(ctx)
	}
	return reply, err
}

func delay(ctx context.Context) { _ = wait.For(ctx, faultDelay) }

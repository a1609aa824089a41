package metaclient

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
)

// election is three nodes of which the first falls silent, and one leads from a moment on.
type election struct {
	at     time.Time
	winner honeyant.NodeID
}

func (e election) leader() (honeyant.NodeID, bool) {
	if time.Now().Before(e.at) {
		return 1, true
	}
	return e.winner, true
}

func (e election) Call(ctx context.Context, node honeyant.NodeID, _ rpc.Method, _ []byte) ([]byte, error) {
	leader, _ := e.leader()
	if node == 1 && (leader != 1 || time.Now().Before(e.at)) {
		return nil, errors.Join(honeyant.Unavailable, wait.For(ctx, 2500*time.Millisecond))
	}
	a := answer{failed: node != leader, kind: honeyant.NotLeader, leader: leader}
	return wire.Newest.Marshal(a.fields), nil
}

// A session that misses a new leader's grace of 1.5 s may lose changes, though its own machine
// never failed.
func TestRenewalsFindANewLeaderInTime(t *testing.T) {
	for _, c := range []struct {
		after  time.Duration
		winner honeyant.NodeID
	}{{800 * time.Millisecond, 2}, {3 * time.Second, 3}, {2 * time.Second, 1}, {3 * time.Second, 1}} {
		synctest.Test(t, func(t *testing.T) {
			e := election{time.Now().Add(c.after), c.winner}
			o := Options{Caller: e, Leader: e.leader, Candidates: func() []honeyant.NodeID { return []honeyant.NodeID{1, 2, 3} }}
			client := &client{o: o.withDefaults(), last: 1}
			err := client.ask(t.Context(), &rpcCall{urgent: true, encode: func() []byte { return nil }})
			if late := time.Since(e.at); err != nil || late > 800*time.Millisecond {
				t.Errorf("node %d leads after %v, and is reached %v later: %v", c.winner, c.after, late, err)
			}
		})
	}
}

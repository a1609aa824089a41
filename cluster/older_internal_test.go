// This file tests when a node of an older colony stops waiting.

package cluster

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// olderMap has three voters and a client.
func olderMap(level wire.Level) *honeyant.Map {
	m := &honeyant.Map{Cluster: "c", Incarnation: 1, FeatureLevel: uint32(level)}
	for id := honeyant.NodeID(1); id <= 4; id++ {
		m.Nodes = append(m.Nodes, honeyant.Node{ID: id, Address: id.String() + ":1", State: honeyant.NodeUp, Role: honeyant.RoleVoter})
	}
	m.Nodes[3].Role, m.Nodes[3].Client = honeyant.RoleNone, true
	return m
}

func TestANodeOfAnOlderColonyWaits(t *testing.T) {
	var leaderBeats atomic.Int32
	current := func(level wire.Level, waiting bool) rpc.Handler {
		s := stage{Knows: wire.Newest, Level: level, Waiting: waiting}
		return func(context.Context, honeyant.NodeID, rpc.Method, []byte) ([]byte, error) {
			return wire.First.Marshal(s.fields), nil
		}
	}
	older := func(level wire.Level, leads bool) rpc.Handler {
		return func(_ context.Context, _ honeyant.NodeID, m rpc.Method, _ []byte) ([]byte, error) {
			if m != MethodBeat {
				return nil, honeyant.E("older", honeyant.Unsupported, "", nil)
			}
			if leads {
				leaderBeats.Add(1)
			}
			reply := beatReply{Leading: leads, Map: olderMap(level)}
			return level.Marshal(reply.fields), nil
		}
	}
	waiting := current(7, true)
	for name, c := range map[string]struct {
		peers  [3]rpc.Handler // nil is dead
		after  time.Duration
		reason string // for which it waits for ever
	}{
		"all are upgraded":          {peers: [3]rpc.Handler{waiting, waiting, waiting}},
		"a voter is dead":           {peers: [3]rpc.Handler{waiting, nil, waiting}, after: SilenceBeforeRaise},
		"a voter has begun":         {peers: [3]rpc.Handler{current(7, false)}},
		"the level has risen":       {peers: [3]rpc.Handler{current(8, false), older(7, false)}},
		"0.8.0 has level 8":         {peers: [3]rpc.Handler{older(8, true)}},
		"no majority":               {peers: [3]rpc.Handler{2: waiting}, reason: "too few voters answer; missing are n2, n3"},
		"a client claims the level": {peers: [3]rpc.Handler{2: current(8, false)}, reason: "too few voters"},
		"an older leader lives":     {peers: [3]rpc.Handler{current(7, false), older(7, true), waiting}, reason: "still runs on n3."},
		"an older client lives":     {peers: [3]rpc.Handler{waiting, waiting, older(8, false)}, reason: "still runs on n4."},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leaderBeats.Store(0)
				took, reason, err := awaitAmong(t, c.peers)
				switch {
				case c.reason != "" && (err == nil || !strings.Contains(reason, c.reason)):
					t.Errorf("after %v it says %q: %v", took, reason, err)
				case c.reason == "" && (err != nil || took < c.after || took > c.after+2*DefaultEvery):
					t.Errorf("it goes on after %v, want %v; it said %q: %v", took, c.after, reason, err)
				}
				if n := leaderBeats.Load(); n > 1 {
					t.Errorf("%d heartbeats have told the older leader that the node is up", n)
				}
			})
		})
	}
}

// awaitAmong lets n1 wait for five minutes at most.
func awaitAmong(t *testing.T, peers [3]rpc.Handler) (took time.Duration, reason string, err error) {
	world, m, began := memnet.New(), olderMap(7), time.Now()
	for i, h := range peers {
		if n := m.Nodes[i+1]; h != nil {
			go rpc.Serve(t.Context(), world.Node(n.ID, n.Address).Listen(rpc.ProtoControl), h, rpc.Options{})
		}
	}
	err = AwaitUpgrade(t.Context(), UpgradeOptions{Self: 1, Map: m, Network: world.Node(1, m.Nodes[0].Address),
		Report: func() Report { return Report{} },
		Tell: func(why string) error {
			if reason = why; time.Since(began) > 5*time.Minute {
				return errors.New("it still waits")
			}
			return nil
		}})
	return time.Since(began), reason, err
}

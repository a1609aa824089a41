package raft

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
)

type emptyState struct{ StateMachine }

func (emptyState) AppliedIndex() (uint64, error) { return 0, nil }
func (emptyState) Flush() error                  { return nil }

// A snapshot must not bring back the timeout of a rest that has ended: the node would not stand for
// election for a year.
func TestSnapshotLeavesTheTimeoutsAlone(t *testing.T) {
	n, err := Open(Options{Dir: "raft", Self: 1, FS: vfs.NewMem(), FSM: emptyState{}, Network: memnet.New().Node(1, "n1:1"),
		Resolve: func(honeyant.NodeID) (string, bool) { return "", false }, Log: slog.New(slog.DiscardHandler), Limits: Limits{LogMemtable: 64 << 10}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	var over atomic.Bool
	var snapshots sync.WaitGroup
	defer snapshots.Wait()
	defer over.Store(true)
	for range 8 {
		snapshots.Go(func() {
			for !over.Load() {
				_ = n.Snapshot() // there is nothing to take
			}
		})
	}
	for end := time.Now().Add(2 * time.Second); time.Now().Before(end); {
		n.pacer.mu.Lock()
		n.pacer.resting = true
		n.pacer.apply()
		n.pacer.mu.Unlock()
		n.pacer.wake()
		for range 10 {
			if got := n.raft.ReloadableConfig().HeartbeatTimeout; got != n.o.Timings.Heartbeat {
				t.Fatalf("the timeout is %v", got)
			}
		}
	}
}

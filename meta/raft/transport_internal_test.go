package raft

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	hraft "github.com/hashicorp/raft"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func loopbackTransport(t *testing.T) *hraft.NetworkTransport {
	network := must(hraft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Minute, io.Discard))
	t.Cleanup(func() { network.Close() })
	return network
}

// formerLeader starts a follower whose log has the entries 1 to 3 of term 1.
func formerLeader(t *testing.T) (*hraft.Raft, hraft.ServerAddress) {
	network, store, snapshots := loopbackTransport(t), hraft.NewInmemStore(), hraft.NewInmemSnapshotStore()
	config := hraft.DefaultConfig()
	config.LocalID, config.Logger = "n1", hclog.NewNullLogger()
	config.HeartbeatTimeout, config.ElectionTimeout = time.Hour, time.Hour
	members := hraft.Configuration{Servers: []hraft.Server{{ID: "n1", Address: "n1"}, {ID: "n2", Address: "n2"}}}
	if err := hraft.BootstrapCluster(config, store, store, snapshots, network, members); err != nil {
		t.Fatal(err)
	}
	if err := store.StoreLogs([]*hraft.Log{{Index: 2, Term: 1}, {Index: 3, Term: 1}}); err != nil {
		t.Fatal(err)
	}
	follower := must(hraft.NewRaft(config, &hraft.MockFSM{}, store, store, snapshots, network))
	t.Cleanup(func() { _ = follower.Shutdown().Error() })
	return follower, network.LocalAddr()
}

// sender sends entries of the leader of term 2, which has committed all up to index 3.
type sender func(previous uint64, entries ...*hraft.Log) error

// inBothWays runs a test on a formerLeader, with single calls and with a pipeline. The sending node
// is in the given term by now.
func inBothWays(t *testing.T, term uint64, test func(t *testing.T, follower *hraft.Raft, send sender)) {
	for _, way := range []string{"call", "pipeline"} {
		t.Run(way, func(t *testing.T) {
			follower, address := formerLeader(t)
			leader := &transport{
				NetworkTransport: loopbackTransport(t), life: t.Context(), timeout: time.Minute,
				redundant: func(hraft.ServerID, *hraft.AppendEntriesRequest) bool { return false },
				last:      func() (uint64, uint64) { return 3, 2 },
				term:      func() uint64 { return term },
			}
			test(t, follower, func(previous uint64, entries ...*hraft.Log) error {
				m := &hraft.AppendEntriesRequest{
					RPCHeader: hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")},
					Term:      2, PrevLogEntry: previous, PrevLogTerm: 1, Entries: entries, LeaderCommitIndex: 3,
				}
				if way == "call" {
					return leader.AppendEntries("n1", address, m, new(hraft.AppendEntriesResponse))
				}
				p := must(leader.AppendEntriesPipeline("n1", address))
				defer p.Close()
				if _, err := p.AppendEntries(m, new(hraft.AppendEntriesResponse)); err != nil {
					return err
				}
				return (<-p.Consumer()).Error()
			})
		})
	}
}

// The new leader has committed an entry 3 of its own. Its first messages end before that (C16).
func TestAFollowerCommitsOnlyWhatItSharesWithTheLeader(t *testing.T) {
	shared, own := &hraft.Log{Index: 2, Term: 1}, &hraft.Log{Index: 3, Term: 2}
	steps := []struct {
		previous uint64
		entries  []*hraft.Log
		commits  uint64
	}{{1, nil, 1}, {1, []*hraft.Log{shared}, 2}, {2, nil, 2}, {2, []*hraft.Log{own}, 3}}
	inBothWays(t, 2, func(t *testing.T, follower *hraft.Raft, send sender) {
		for i, step := range steps {
			if err := send(step.previous, step.entries...); err != nil {
				t.Fatal(err)
			}
			if got := follower.CommitIndex(); got != step.commits {
				t.Fatalf("after message %d it has committed entry %d, want %d", i, got, step.commits)
			}
		}
	})
}

// raft has read entry 2, and the log is trimmed up to the snapshot before it reads entry 3 (C16).
func TestATrimmedEntryIsNotSent(t *testing.T) {
	trimmed := &logStore{covered: func() (index, term uint64) { return 3, 2 }}
	var entry hraft.Log
	if err := trimmed.beforeFirst(3, 4, &entry); err != nil {
		t.Fatal(err)
	}
	inBothWays(t, 2, func(t *testing.T, follower *hraft.Raft, send sender) {
		if err := send(2, &entry); !errors.Is(err, errTrimmed) || follower.CommitIndex() != 0 {
			t.Errorf("%v; it has committed entry %d", err, follower.CommitIndex())
		}
	})
}

// The leader of term 3 has replaced entry 3 after raft read entry 2 for this message (C19).
func TestAMessageOfAFormerTermIsNotSent(t *testing.T) {
	inBothWays(t, 3, func(t *testing.T, follower *hraft.Raft, send sender) {
		err := send(2, &hraft.Log{Index: 3, Term: 3})
		if !errors.Is(err, errFormerTerm) || follower.CommitIndex() != 0 {
			t.Errorf("%v; it has committed entry %d", err, follower.CommitIndex())
		}
	})
}

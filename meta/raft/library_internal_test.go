package raft

// Each test here reproduces a fault in hashicorp/raft alone, without this package's workaround. It
// passes while the fault exists. If it fails after an update of the library, it names what can go.

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
)

func mended(t *testing.T, workaround string) {
	t.Helper()
	t.Errorf("hashicorp/raft no longer shows this fault. If its changelog agrees, remove %s, and this test", workaround)
}

// TransferUnchecked asks raft for a transfer that HandOver may refuse.
func TransferUnchecked(n *Node, to honeyant.NodeID) error {
	return n.raft.LeadershipTransferToServer(serverID(to), serverAddress(to)).Error()
}

// InLeakyBubble is synctest.Test for a test that leaves one of raft's goroutines blocked for ever.
func InLeakyBubble(t *testing.T, test func(*testing.T)) {
	defer func() {
		cause := recover()
		if cause != nil && !strings.Contains(fmt.Sprint(cause), "blocked goroutines remain") {
			panic(cause)
		}
	}()
	synctest.Test(t, test)
}

// bare is the library as node n1. The test plays n2, and the disk.
type bare struct {
	*hraft.InmemTransport
	*hraft.InmemStore
	t         *testing.T
	raft      *hraft.Raft
	inbox     chan hraft.RPC
	heartbeat func(hraft.RPC)
	reading   func(index uint64)                // runs before an entry is read
	storing   func()                            // runs before entries are stored
	sending   func(*hraft.AppendEntriesRequest) // runs before n2 accepts a message
}

func newBare(t *testing.T) *bare {
	_, network := hraft.NewInmemTransport("n1")
	return &bare{
		InmemTransport: network, InmemStore: hraft.NewInmemStore(), t: t, inbox: make(chan hraft.RPC),
		reading: func(uint64) {}, storing: func() {}, sending: func(*hraft.AppendEntriesRequest) {},
	}
}

func (b *bare) Consumer() <-chan hraft.RPC                 { return b.inbox }
func (b *bare) SetHeartbeatHandler(answer func(hraft.RPC)) { b.heartbeat = answer }

func (b *bare) AppendEntries(_ hraft.ServerID, _ hraft.ServerAddress, m *hraft.AppendEntriesRequest, reply *hraft.AppendEntriesResponse) error {
	b.sending(m)
	*reply = hraft.AppendEntriesResponse{Term: m.Term, Success: true}
	return nil
}

func (b *bare) GetLog(index uint64, entry *hraft.Log) error {
	b.reading(index)
	return b.InmemStore.GetLog(index, entry)
}

func (b *bare) StoreLogs(entries []*hraft.Log) error {
	b.storing()
	return b.InmemStore.StoreLogs(entries)
}

// start runs n1 in term 1, with the members as entry 1.
func (b *bare) start(other hraft.ServerSuffrage, timeout time.Duration) {
	config, snapshots := hraft.DefaultConfig(), hraft.NewInmemSnapshotStore()
	config.LocalID, config.Logger, config.BatchApplyCh = "n1", hclog.NewNullLogger(), true
	config.HeartbeatTimeout, config.ElectionTimeout, config.CommitTimeout = timeout, timeout, time.Hour
	config.TrailingLogs = 0
	members := hraft.Configuration{Servers: []hraft.Server{{ID: "n1", Address: "n1"}, {ID: "n2", Address: "n2", Suffrage: other}}}
	b.ok(hraft.BootstrapCluster(config, b.InmemStore, b.InmemStore, snapshots, b, members))
	b.raft = must(hraft.NewRaft(config, &hraft.MockFSM{}, b, b, snapshots, b))
	b.t.Cleanup(func() { _ = b.raft.Shutdown().Error() })
}

// follow starts n1 as a follower that stands for no election.
func (b *bare) follow() *hraft.Raft {
	b.start(hraft.Voter, time.Hour)
	return b.raft
}

// lead starts n1 as the only voter, and returns when it leads term 2 with entry 2 in its log.
func (b *bare) lead() {
	b.start(hraft.Nonvoter, time.Second)
	time.Sleep(time.Minute)
	if b.raft.State() != hraft.Leader || b.raft.LastIndex() != 2 {
		b.t.Fatalf("%v with %d entries", b.raft.State(), b.raft.LastIndex())
	}
}

func (b *bare) ok(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// fromOther makes a message of n2.
func fromOther(m hraft.AppendEntriesRequest) (hraft.RPC, <-chan hraft.RPCResponse) {
	m.RPCHeader = hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")}
	replies := make(chan hraft.RPCResponse, 1)
	return hraft.RPC{Command: &m, RespChan: replies}, replies
}

// accepts hands n1's main loop a message.
func (b *bare) accepts(m hraft.AppendEntriesRequest) bool {
	call, replies := fromOther(m)
	b.inbox <- call
	return (<-replies).Response.(*hraft.AppendEntriesResponse).Success
}

// https://github.com/hashicorp/raft/issues/695
func TestTheLibraryChangesTheTermBesideItsLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBare(t)
		b.storing = func() { time.Sleep(time.Second) }
		b.lead()
		b.raft.Apply(nil, 0)
		synctest.Wait() // the main loop waits for the disk
		call, _ := fromOther(hraft.AppendEntriesRequest{Term: 3})
		go b.heartbeat(call)
		synctest.Wait()
		if b.raft.CurrentTerm() != 3 {
			mended(t, "heartbeat.go")
		}
	})
}

// https://github.com/hashicorp/raft/issues/696
func TestTheLibrarysTransferOutlivesItsTerm(t *testing.T) {
	InLeakyBubble(t, func(t *testing.T) {
		b := newBare(t)
		b.sending = func(m *hraft.AppendEntriesRequest) {
			if m.Term == 2 && m.PrevLogEntry == 2 && len(m.Entries) > 0 {
				time.Sleep(time.Minute)
			}
		}
		b.lead()
		b.ok(b.raft.Apply(nil, 0).Error())
		for range 2 {
			time.Sleep(time.Second)
			if b.raft.LeadershipTransferToServer("n2", "n2").Error() == nil {
				t.Fatal("a transfer to a busy member has succeeded")
			}
		}
		b.accepts(hraft.AppendEntriesRequest{Term: 3})
		time.Sleep(10 * time.Minute) // n1 is elected again
		if !errors.Is(b.raft.Apply(nil, 0).Error(), hraft.ErrLeadershipTransferInProgress) {
			mended(t, "stillBehind and watch from handover.go")
		}
	})
}

// https://github.com/hashicorp/raft/issues/498
func TestTheLibraryLeavesAFutureUnanswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBare(t)
		b.lead()
		b.ok(b.raft.Shutdown().Error())
		dead := make(chan struct{})
		var unanswered atomic.Bool
		for range 60 { // each call is queued or refused by chance
			future := b.raft.Apply(nil, 0)
			endWith(future, dead)
			go func() {
				_ = future.Error()
				select {
				case <-dead:
					unanswered.Store(true)
				default:
				}
			}()
		}
		synctest.Wait()
		close(dead)
		synctest.Wait()
		if !unanswered.Load() {
			mended(t, "endWith")
		}
	})
}

// https://github.com/hashicorp/raft/issues/612
func TestTheLibrarysPipelineBlocksWithoutAReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		layer := onePipe{&dialer{closed: make(chan struct{})}, near}
		network := hraft.NewNetworkTransport(layer, 1, time.Second, io.Discard)
		defer network.Close()
		p := must(network.AppendEntriesPipeline("n2", "n2"))
		defer p.Close()
		var returned atomic.Bool
		go func() {
			for range 2 { // as after a rejection, nobody reads the first one's outcome
				_, _ = p.AppendEntries(new(hraft.AppendEntriesRequest), new(hraft.AppendEntriesResponse))
			}
			returned.Store(true)
		}()
		time.Sleep(time.Hour)
		if returned.Load() {
			mended(t, "the timer in pipeline.AppendEntries")
		}
	})
}

// onePipe is a stream layer with one connection.
type onePipe struct {
	*dialer
	conn net.Conn
}

func (p onePipe) Addr() net.Addr                                            { return p.conn.LocalAddr() }
func (p onePipe) Dial(hraft.ServerAddress, time.Duration) (net.Conn, error) { return p.conn, nil }

// The follower then gets a snapshot again, as in https://github.com/hashicorp/raft/issues/697.
func TestTheLibraryCannotMatchTheEndOfItsSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBare(t)
		b.follow()
		entries := []*hraft.Log{{Index: 2, Term: 1}, {Index: 3, Term: 1}}
		b.accepts(hraft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entries, LeaderCommitIndex: 2})
		synctest.Wait()
		b.ok(b.raft.Snapshot().Error())
		if b.accepts(hraft.AppendEntriesRequest{Term: 2, PrevLogEntry: 2, PrevLogTerm: 1}) {
			mended(t, "beforeFirst and hasStandIn")
		}
	})
}

func TestTheLibraryCommitsBeyondAMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBare(t)
		b.follow()
		b.accepts(hraft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*hraft.Log{{Index: 2, Term: 1}}})
		b.accepts(hraft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, LeaderCommitIndex: 2})
		if b.raft.CommitIndex() != 2 {
			mended(t, "limitCommit once no older release can be a follower")
		}
	})
}

func TestTheLibrarySendsTheNextLeadersEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBare(t)
		var stalled, mixed atomic.Bool
		b.reading = func(index uint64) {
			if index == 3 && !stalled.Swap(true) {
				time.Sleep(time.Millisecond)
			}
		}
		b.sending = func(m *hraft.AppendEntriesRequest) {
			if len(m.Entries) > 0 && m.Entries[0].Term > m.Term {
				mixed.Store(true)
			}
		}
		b.lead()
		b.ok(b.raft.Apply(nil, 0).Error())
		synctest.Wait() // the sender has read entry 2, and stalls before entry 3
		b.accepts(hraft.AppendEntriesRequest{Term: 3, PrevLogEntry: 2, PrevLogTerm: 2, Entries: []*hraft.Log{{Index: 3, Term: 3}}})
		time.Sleep(time.Second)
		if !mixed.Load() {
			mended(t, "errFormerTerm")
		}
	})
}

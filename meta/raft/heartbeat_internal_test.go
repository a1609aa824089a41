package raft

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	hraft "github.com/hashicorp/raft"
)

// soleLeader starts a voter that leads now, and never stands for election again.
func soleLeader(t *testing.T) (*hraft.Raft, hraft.ServerAddress) {
	network, store, snapshots := loopbackTransport(t), hraft.NewInmemStore(), hraft.NewInmemSnapshotStore()
	config := hraft.DefaultConfig()
	config.LocalID, config.Logger, config.BatchApplyCh = "n1", hclog.NewNullLogger(), true
	config.HeartbeatTimeout, config.ElectionTimeout = config.LeaderLeaseTimeout, config.LeaderLeaseTimeout
	members := hraft.Configuration{Servers: []hraft.Server{{ID: "n1", Address: "n1"}}}
	if err := hraft.BootstrapCluster(config, store, store, snapshots, network, members); err != nil {
		t.Fatal(err)
	}
	log := new(overlappedLog)
	inner := &transport{NetworkTransport: network, snapshots: loopbackTransport(t), life: t.Context()}
	r := must(hraft.NewRaft(config, &hraft.MockFSM{}, store, store, snapshots, newOrderedTransport(gatedTransport{inner, log})))
	t.Cleanup(func() { _ = r.Shutdown().Error() })
	log.raft.Store(r)
	<-r.LeaderCh()
	patient := r.ReloadableConfig()
	patient.HeartbeatTimeout, patient.ElectionTimeout = time.Hour, time.Hour
	if err := errors.Join(r.ReloadConfig(patient), r.Barrier(0).Error()); err != nil {
		t.Fatal(err)
	}
	return r, network.LocalAddr()
}

// C17: such an entry could not be told from the one that the new leader has at its index.
func TestAFormerLeaderWritesNothingInTheNewTerm(t *testing.T) {
	r, address := soleLeader(t)
	last := r.LastIndex()
	heartbeat := &hraft.AppendEntriesRequest{
		RPCHeader: hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")},
		Term:      r.CurrentTerm() + 1,
	}
	var reply hraft.AppendEntriesResponse
	if err := loopbackTransport(t).AppendEntries("n1", address, heartbeat, &reply); err != nil || !reply.Success {
		t.Fatalf("%+v, %v", reply, err)
	}
	if err := r.Apply([]byte("late"), 0).Error(); !errors.Is(err, hraft.ErrNotLeader) || r.LastIndex() != last {
		t.Errorf("%v; the log has grown from %d to %d", err, last, r.LastIndex())
	}
}

// C17: a heartbeat stalls inside raft, and then stores its term as it does after an election.
func TestAStalledHeartbeatCannotLowerTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &Options{FS: vfs.NewMem(), Log: slog.New(slog.DiscardHandler), Limits: Limits{}.withDefaults()}
		log := &overlappedLog{logStore: must(openLogStore("log", o, func(err error) { t.Error(err) }))}
		defer log.close()
		log.raft.Store(newBare(t).follow())
		store := func(term uint64) {
			err := log.SetUint64([]byte(termKey), term)
			if err != nil {
				t.Error(err)
			}
		}
		store(1)
		network := &orderedTransport{gatedTransport: gatedTransport{log: log}}
		heartbeat := hraft.RPC{Command: &hraft.AppendEntriesRequest{Term: 1}}
		go network.answerAtOnce(heartbeat, func(hraft.RPC) {
			time.Sleep(time.Minute)
			store(1)
		})
		synctest.Wait()
		go store(2)
		synctest.Wait()
		if network.answerAtOnce(heartbeat, func(hraft.RPC) {}) {
			t.Error("a heartbeat passes the main loop while its term ends")
		}
		time.Sleep(2 * time.Minute)
		if term := must(log.GetUint64([]byte(termKey))); term != 2 {
			t.Errorf("the stored term is %d, want 2", term)
		}
	})
}

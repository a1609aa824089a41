package handlers

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// relayOf makes a node whose one command answers with the node's number.
func relayOf(self, leader honeyant.NodeID, other *relay) *relay {
	return &relay{known: func() *honeyant.Map { return nil },
		self: self, level: func() wire.Level { return wire.Newest },
		leads: func() bool { return self == leader }, leaderNow: func() honeyant.NodeID { return leader },
		methods: api.Methods{"who": api.Typed(func(context.Context, api.None) (honeyant.NodeID, error) { return self, nil })},
		control: callerFunc(func(ctx context.Context, _ honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
			return other.serve(ctx, self, m, req)
		})}
}

func TestCommandsRunOnTheLeader(t *testing.T) {
	leader := relayOf(1, 1, nil)
	for _, from := range []*relay{leader, relayOf(2, 1, leader)} {
		var who honeyant.NodeID
		if err := from.ask(t.Context(), "who", nil, &who); err != nil || who != 1 {
			t.Errorf("asked on %s, it ran on %s: %v", from.self, who, err)
		}
	}
	wantError(t, relayOf(2, 0, nil).ask(t.Context(), "who", nil, nil), honeyant.Unavailable, "no metadata leader")
	wantError(t, relayOf(2, 1, relayOf(1, 3, nil)).ask(t.Context(), "who", nil, nil), honeyant.Unavailable, "leader has just changed")
	wantError(t, relayOf(2, 1, leader).ask(t.Context(), "later", nil, nil), honeyant.Unsupported, "is it older?")
}

func TestPatientAskerWaitsForALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		elected := time.Now().Add(time.Second)
		ask := askFunc(func(context.Context, string, any, any) error {
			if time.Now().Before(elected) {
				return errNewLeader("")
			}
			return nil
		})
		if err := ask.patiently(t.Context(), "who", nil, nil); err != nil {
			t.Error(err)
		}
		began := time.Now()
		elected = began.Add(time.Hour)
		wantError(t, ask.patiently(t.Context(), "who", nil, nil), honeyant.Unavailable, "")
		if took := time.Since(began); took != leaderDeadline {
			t.Errorf("it gave up after %v", took)
		}
	})
}

// The client repeats a command that fails with Unavailable.
func TestCommandsWaitForTheJobsOfANewLeader(t *testing.T) {
	ctx, l, none := t.Context(), newLeader{}, api.None{}
	try := func(_ any, err error) {
		t.Helper()
		wantError(t, err, honeyant.Unavailable, "try again")
	}
	try((&alertCommands{leading: l}).listAlerts(ctx, none))
	try((&backupCommands{leading: l}).makeBackup(ctx, BackupRequest{}))
	try((&dataCommands{leading: l, tracker: &fakeTracker{}}).measureData(ctx, none))
	try((&fsckCommands{leading: l}).fsck(ctx, none))
	try((&leaderSnapshots{leading: l}).listSnapshots(ctx, none))
	try((&storeCommands{leading: l}).takeStock(ctx, StockRequest{}))
	try((&workerCommands{leading: l}).listWorkers(ctx, none))
}

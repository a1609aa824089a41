package maintenance

import (
	"context"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/meta"
)

type storedLogs struct {
	SyncLogs
	ids []honeyant.ChunkID
}

func (s *storedLogs) List(context.Context, honeyant.StoreID) ([]honeyant.ChunkID, error) {
	return s.ids, nil
}

func (s *storedLogs) Remove(_ context.Context, id honeyant.ChunkID, _ []honeyant.StoreID) error {
	s.ids = slices.DeleteFunc(s.ids, func(other honeyant.ChunkID) bool { return other == id })
	return nil
}

type noListedLogs struct{ LogLister }

func (noListedLogs) SyncLogs() ([]meta.SyncLog, error) { return nil, nil }

func TestLogsFromBeforeARestoreWaitForAPerson(t *testing.T) {
	m := &honeyant.Map{Incarnation: 2,
		Nodes: []honeyant.Node{{ID: 1, State: honeyant.NodeUp}}, Stores: []honeyant.Store{{ID: 1, Node: 1, State: honeyant.StoreActive}}}
	old := honeyant.NewChunkID(1, 1, 1)
	stored := &storedLogs{ids: []honeyant.ChunkID{old, honeyant.NewChunkID(2, 1, 1)}}
	o := Options{Meta: newPast(kvtest.NewMem(), m), Map: func() *honeyant.Map { return m }, SyncLogs: stored, Logs: noListedLogs{}}
	s := &Service{o: o.withDefaults()}
	s.inventory, s.collect = newInventory(s), &collector{s: s}
	s.pastAudit = &PastAuditor{s: s}
	r := newReplayer(s)
	expect := func(want ...honeyant.ChunkID) {
		t.Helper()
		r.sweep(t.Context())
		r.sweep(t.Context())
		if !slices.Equal(stored.ids, want) {
			t.Errorf("%v are left, want %v", stored.ids, want)
		}
	}
	expect(old)
	if _, err := s.ConfirmIncarnation(t.Context()); err != nil {
		t.Fatal(err)
	}
	expect()
}

package handlers

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// StockRequest asks for an inventory of stores that is younger than Age. Without stores it only
// starts one.
type StockRequest struct {
	Stores []honeyant.StoreID `json:"stores,omitempty"`
	Age    time.Duration      `json:"age_ns,omitempty"`
}

// StockReply tells whether to ask again.
type StockReply struct {
	Pending bool `json:"pending,omitempty"`
}

// storeCommands list, add and remove stores and buckets. All but recoveryKey run on the leader.
type storeCommands struct {
	log          *slog.Logger
	direct       meta.Doer // this node's own leader
	meta         meta.Doer // wherever the leader is
	state        State
	tracker      tracker
	leading      Leading
	buckets      *buckets.Table
	roll         syncx.Turn           // see Node.Roll
	known        func() *honeyant.Map // this node's newest map
	roster       *roster
	bucketReport *bucketReport
}

// takeStock schedules an inventory of the stores.
func (sc *storeCommands) takeStock(_ context.Context, req StockRequest) (StockReply, error) {
	s, err := jobsOf(sc.leading)
	if err != nil {
		return StockReply{}, err
	}
	if len(req.Stores) == 0 {
		return StockReply{}, s.TakeStock()
	}
	done, err := s.Compared(req.Stores, time.Now().Add(-req.Age))
	return StockReply{Pending: !done}, err
}

// removeStore gives up a missing store, or removes a bucket and returns its URL.
func (sc *storeCommands) removeStore(ctx context.Context, req api.StoreRequest) (url string, err error) {
	id, _ := honeyant.ParseStoreID(req.Store)
	if s, _ := sc.tracker.Map().Store(id); !s.Missing() {
		return sc.removeBucket(ctx, req)
	}
	_, err = meta.Do(ctx, sc.direct, &meta.UpdateStore{ID: id, State: honeyant.StoreRemoved})
	if errors.Is(err, honeyant.Conflict) {
		return "", honeyant.E("node.RemoveStore", honeyant.Conflict, req.Store,
			errors.New("it holds the only copy of some files; bring its disk back, or delete the files that cannot be read, also from snapshots and the trash"))
	}
	if err != nil {
		return "", err
	}
	sc.roster.await(ctx, func(m *honeyant.Map) bool {
		s, _ := m.Store(id)
		return !s.Missing()
	})
	sc.leading.MapChanged()
	return "", nil
}

// stateText returns a store's state as lists show it.
func stateText(s *honeyant.Store) string {
	if s.Missing() {
		return "missing"
	}
	return s.State.String()
}

func (sc *storeCommands) listStores(ctx context.Context, _ api.None) ([]api.StoreStatus, error) {
	list := sc.roster.storesOf(sc.tracker.Map(), 0)
	damage, err := damageOf(ctx, sc.state, sc.tracker.Map())
	if err != nil {
		return nil, err
	}
	all, err := buckets.Load(ctx, sc.meta)
	for i := range list {
		id, _ := honeyant.ParseStoreID(list[i].ID)
		list[i].DamagedCopies = damage[id].Total
		if c := all.Of(id); c != nil {
			list[i].Bucket, list[i].Path = c.Name, c.Location.String()
		}
	}
	return list, err
}

func (sc *storeCommands) listVolumes(ctx context.Context, _ api.None) ([]api.VolumeStatus, error) {
	st, err := meta.Do(ctx, sc.direct, &meta.StatFS{Volume: honeyant.MainVolume})
	if err != nil {
		return nil, err
	}
	return []api.VolumeStatus{{Name: "main", Inodes: st.Inodes, Bytes: st.Bytes, InlineBytes: st.InlineBytes, Chunks: st.Chunks, ChunkBytes: st.ChunkBytes}}, nil
}

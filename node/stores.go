package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/chunk"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/disk"
	"github.com/honeyant/honeyant/replica"
)

// stores are the chunk stores of this node. A store gets its ID from the cluster, by the key
// in its directory; until then it serves nothing. Safe for concurrent use.
type stores struct {
	log  *slog.Logger
	open []*chunk.Store // in the order of the configuration
	path map[*chunk.Store]string

	mu   sync.Mutex // guards ids and byID
	ids  map[*chunk.Store]honeyant.StoreID
	byID map[honeyant.StoreID]replica.ChunkStore
}

// openStores opens all configured stores; none stays open if one fails.
func openStores(cfg *config.Config, open func(path string) (disk.FS, error), all chunk.Options) (*stores, error) {
	log := all.Log
	s := &stores{log: log, path: map[*chunk.Store]string{}, byID: map[honeyant.StoreID]replica.ChunkStore{}, ids: map[*chunk.Store]honeyant.StoreID{}}
	for _, c := range cfg.Stores {
		fs, err := open(c.Path)
		if err != nil {
			return nil, errors.Join(err, s.close())
		}
		if c.Capacity == config.NoCapacity {
			names, err := fs.List()
			if err != nil {
				return nil, errors.Join(fmt.Errorf("store %s: %w", c.Path, err), s.close())
			}
			if len(names) == 0 {
				continue
			}
			c.Capacity = honeyant.NoShare
			log.Info("a store has capacity 0; moving its data to other stores", "path", c.Path)
		}
		if sameDisk(cfg.Dir, c.Path) {
			fs = reserved{fs, cfg}
		}
		o := all
		o.Capacity, o.Streams = int64(c.Capacity), max(2, all.Streams/len(cfg.Stores))
		o.OnFailing = func(err error) {
			log.Error("a store had an I/O error; moving its data to other stores", "path", c.Path, "error", err)
		}
		store, err := chunk.Open(fs, o)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("store %s: %w", c.Path, err), s.close())
		}
		s.open, s.path[store] = append(s.open, store), c.Path
	}
	return s, nil
}

// register learns the stores' IDs from the cluster; it waits for a leader until ctx ends.
func (s *stores) register(ctx context.Context, a *cluster.Agent) error {
	for _, store := range s.open {
		id, err := a.RegisterStore(ctx, store.Key(), store.Usage().Capacity)
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.ids[store], s.byID[id] = id, replica.Wrap(store)
		s.mu.Unlock()
		s.log.Info("store serves", "store", id, "chunks", store.Usage().Chunks)
	}
	return nil
}

// Store implements replica.Local.
func (s *stores) Store(id honeyant.StoreID) (replica.ChunkStore, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	store, ok := s.byID[id]
	return store, ok
}

// raise makes all stores refuse commands of older incarnations (rule 4).
func (s *stores) raise(incarnation uint32) error {
	var faults []error
	for _, store := range s.open {
		if store.Incarnation() < incarnation {
			faults = append(faults, store.RaiseIncarnation(incarnation))
		}
	}
	return errors.Join(faults...)
}

// usage returns the stores' figures for the heartbeat.
func (s *stores) usage() []cluster.StoreUsage {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []cluster.StoreUsage
	for store, id := range s.ids {
		u := store.Usage()
		list = append(list, cluster.StoreUsage{ID: id, Capacity: u.Capacity, Used: u.Used, Available: u.Available, Failing: u.Failing, Path: s.path[store]})
	}
	return list
}

// memory returns how many bytes the indexes hold.
func (s *stores) memory() (bytes int64) {
	for _, store := range s.open {
		bytes += store.Usage().MemoryBytes
	}
	return bytes
}

func (s *stores) close() error {
	var faults []error
	for _, store := range s.open {
		faults = append(faults, store.Close())
	}
	return errors.Join(faults...)
}

// stockDeadline bounds the request for an inventory at start. After it, the next regular inventory
// does the job.
const stockDeadline = time.Minute

// askForStock requests an inventory of this node's stores. A disk may have been rolled back, and
// its missing replicas count as copies until then.
func (n *Node) askForStock(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stockDeadline)
	defer cancel()
	for len(n.stores.open) > 0 {
		m := n.agent.Map()
		if self, ok := m.Node(n.identity.Self()); ok && self.State == honeyant.NodeUp {
			err := n.commands.AskLeader(ctx, "stock", nil, nil)
			if err == nil || errors.Is(err, honeyant.Unsupported) { // an older leader looks when it is time
				return
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}

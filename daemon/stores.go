package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/storage/replica"
)

// stores are the chunk stores of this node. A store gets its ID from the cluster, by the key
// in its directory; until then it serves nothing. Safe for concurrent use.
type stores struct {
	log  *slog.Logger
	open []*chunk.Store // in the order of the configuration
	path map[*chunk.Store]string
	test map[*chunk.Store]*probe

	copies []storeCopy // listed too, and not used

	upgrading sync.Once

	measuring *syncx.StallGuard
	measured  atomic.Value // the last result of usage for a heartbeat

	mu   sync.Mutex // guards ids and byID
	ids  map[*chunk.Store]honeyant.StoreID
	byID map[honeyant.StoreID]replica.ChunkStore
}

// storeCopy is a directory with the same key as a store that is listed before it.
type storeCopy struct{ path, of string }

// openStores opens all configured stores; none stays open if one fails.
func openStores(cfg *config.Config, open func(path string) (disk.FS, error), all chunk.Options) (*stores, error) {
	log := all.Log
	s := &stores{log: log, measuring: syncx.NewStallGuard(1), path: map[*chunk.Store]string{}, test: map[*chunk.Store]*probe{},
		byID: map[honeyant.StoreID]replica.ChunkStore{}, ids: map[*chunk.Store]honeyant.StoreID{}}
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
		fs = reserved{fs, storeReserve(cfg, c.Path, diskspace.LocalKubelet)}
		o, test := all, &probe{last: health.Disk{Path: c.Path}}
		o.Capacity, o.Streams = int64(c.Capacity), max(2, all.Streams/len(cfg.Stores))
		o.OnFailing = func(err error) {
			test.retired.Store(true)
			log.Error("a store had an I/O error; moving its data to other stores", "path", c.Path, "error", err)
		}
		store, err := chunk.Open(fs, o)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("store %s: %w", c.Path, err), s.close())
		}
		test.write = func() (health.Disk, error) { return probeStore(fs, c.Path, store) }
		if i := slices.IndexFunc(s.open, func(first *chunk.Store) bool { return first.Key() == store.Key() }); i >= 0 {
			s.copies = append(s.copies, storeCopy{path: c.Path, of: s.path[s.open[i]]})
			log.Error("a store is a copy of another, and stays unused", "path", c.Path, "original", s.path[s.open[i]])
			if err := store.Close(); err != nil {
				return nil, errors.Join(fmt.Errorf("store %s: %w", c.Path, err), s.close())
			}
			continue
		}
		s.open, s.path[store], s.test[store] = append(s.open, store), c.Path, test
	}
	return s, nil
}

// register learns the stores' IDs from the cluster; it waits for a leader until ctx ends. All begin
// to serve at once: the leader takes a store for missing that a heartbeat lacks beside others.
func (s *stores) register(ctx context.Context, a *cluster.Agent) error {
	ids := map[*chunk.Store]honeyant.StoreID{}
	for _, store := range s.open {
		id, err := a.RegisterStore(ctx, store.Key(), store.Usage().Capacity)
		if errors.Is(err, honeyant.Stale) {
			s.log.Error("a store was removed from the colony, or is another machine's; to use its disk, empty the directory and restart", "path", s.path[store], "error", err)
			continue
		}
		if err != nil {
			return err
		}
		ids[store] = id
		s.log.Info("store serves", "store", id, "chunks", store.Usage().Chunks)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ids = ids
	for store, id := range ids {
		s.byID[id] = replica.Wrap(store)
	}
	return nil
}

// registered returns the stores that have IDs. Never change the map.
func (s *stores) registered() map[*chunk.Store]honeyant.StoreID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ids
}

// probes returns those of the stores in use. A failing store is given up already.
func (s *stores) probes() (list []*probe) {
	ids := s.registered()
	for _, store := range s.open {
		if ids[store] != 0 && !s.test[store].retired.Load() {
			list = append(list, s.test[store])
		}
	}
	return list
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

// upgrade lets all stores use the formats of level 4. It waits for those whose disks are full.
func (s *stores) upgrade(ctx context.Context) {
	for again := true; again; {
		again = false
		for _, store := range s.open {
			if err := store.Upgrade(); err != nil && ctx.Err() == nil {
				s.log.Warn("a store is not upgraded yet", "path", s.path[store], "error", err)
				u := store.Usage()
				again = again || !u.Failing && !u.ReadOnly
			}
		}
		again = again && wait.For(ctx, time.Minute) == nil
	}
}

// usageDeadline is how long a heartbeat waits for the stores' figures.
const usageDeadline = 250 * time.Millisecond

// recentUsage is usage for the heartbeat. It repeats the last figures while a disk hangs.
func (s *stores) recentUsage() []cluster.StoreUsage {
	_ = s.measuring.Do(usageDeadline, func(*syncx.StallCaller) error { // exams report such a disk
		s.measured.Store(s.usage())
		return nil
	})
	list, _ := s.measured.Load().([]cluster.StoreUsage)
	return list
}

// usage returns the stores' figures. It leaves out those that are gone.
func (s *stores) usage() []cluster.StoreUsage {
	var list []cluster.StoreUsage
	for store, id := range s.registered() {
		_, err := s.test[store].state()
		if errors.Is(err, errStoreGone) {
			continue
		}
		u := store.Usage()
		if _, refused := diskRefuses(err); refused {
			u.Failing, u.Available = true, 0
		}
		list = append(list, cluster.StoreUsage{ID: id, Capacity: u.Capacity, Used: u.Used, Available: u.Available, Failing: u.Failing, Path: s.path[store], Waste: u.Waste})
	}
	return list
}

// mostChunks returns the chunks of the store that has the most.
func (s *stores) mostChunks() (chunks int) {
	for _, store := range s.open {
		chunks = max(chunks, store.Usage().Chunks)
	}
	return chunks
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
		s.test[store].settle()
		faults = append(faults, store.Close())
	}
	return errors.Join(faults...)
}

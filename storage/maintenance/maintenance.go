package maintenance

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/placement"
	"github.com/honeyant/honeyant/storage/retention"
)

// Chunks is what the jobs do to replicas; replica.Client implements it. Safe for concurrent use.
type Chunks interface {
	// Copy makes a replica in store to from a good one of ref, and reads it back there.
	Copy(ctx context.Context, ref honeyant.ChunkRef, to honeyant.StoreID) (honeyant.Generation, honeyant.ChunkSum, error)
	// Verify reads a replica back from its disk.
	Verify(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) (honeyant.ChunkSum, error)
	// Delete removes exactly that generation; durable on return; absent is not an error.
	Delete(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) error
	// Buckets is the inventory in sums, Bucket one bucket of it in full.
	Buckets(ctx context.Context, store honeyant.StoreID) ([]uint64, error)
	Bucket(ctx context.Context, store honeyant.StoreID, n int) ([]chunk.Info, error)
}

// Options of a Service. Zero durations mean the defaults in parentheses.
type Options struct {
	// Meta is the leader's own. Unless it is a meta.ChunkWatcher, the jobs scan for changes.
	Meta   meta.Doer
	Chunks Chunks
	// Data moves the bytes of sparse chunks; nil: these are not rewritten.
	Data Data
	// Logs and SyncLogs, with Data, replay sync logs; nil: none are.
	Logs     LogLister
	SyncLogs SyncLogs
	// Buckets must be set if the map has any. OnStored, if set, is told how much each holds.
	Buckets  BucketStores
	OnStored func(honeyant.StoreID, int64)
	// Glance has the marker of a bucket checked now and then; may be nil.
	Glance func(context.Context, honeyant.StoreID)
	// Rewinds reports whether a restore of an earlier time ignores what a bucket has got since.
	// nil: it does, so the past is not repaired there.
	Rewinds func(context.Context, honeyant.StoreID) (bool, error)
	// Throttled lists the machines that have spent their processor or disk credits; may be nil.
	Throttled func() []honeyant.NodeID
	Map       func() *honeyant.Map
	// Policies is a number that changes whenever a changed policy has been moved down its tree.
	// Default: never.
	Policies func() uint64
	// Applied is a number that changes whenever the metadata does. It saves reads; may be nil.
	Applied func() uint64
	// State is the leader's applied state. nil: buckets get only the hourly backups.
	State kv.Reader
	// Unsure reports whether a node that is away may have changes that the metadata has lost.
	// Unknown chunks of this incarnation stay meanwhile. Default: never.
	Unsure func() bool
	// Unconfirmed reports whether the other replicas have yet to confirm the metadata. Meanwhile
	// nothing unknown is deleted, and no recovery point is made or ended. Default: never.
	Unconfirmed func() bool
	// Incarnation is the one that a promotion or restore is about to begin, or 0.
	Incarnation uint32
	// Points makes recovery points and backups; its Job belongs among the Workers. nil: no far
	// copies are made, and no deletion waits for a backup.
	Points *backup.Maker
	// Past tells what older recovery points need. nil: none are kept.
	Past *retention.Catalog
	// Changes is a number that changes whenever a file does. It must be set with Points.
	// nil: no file is defragmented.
	Changes func() uint64
	// NoteChange raises Changes, for what a backup must list although no file has changed. It
	// must not block, and may be nil.
	NoteChange func()
	Volume     honeyant.VolumeID
	Log        *slog.Logger
	// Reserve is room that does not count as free for programs. It may be nil.
	Reserve *placement.ReserveSwitch
	// Steer is worker.Group.Steer.
	Steer func(worker.Job) (paused bool, pace float64)

	DeadDelay      time.Duration // how long dead chunks stay (60 s)
	SparseDelay    time.Duration // how long chunks are sparse before they are rewritten (2 min)
	Quarantine     time.Duration // how long unknown replicas stay (24 h)
	InventoryEvery time.Duration // (10 min)
	ScrubPeriod    time.Duration // everything is read within it (30 days)
	FarEvery       time.Duration // between recovery points (1 min)
	StepTimeout    time.Duration // one copy, verification or deletion (2 min)
}

func (o Options) withDefaults() Options {
	if o.Unsure == nil {
		o.Unsure = func() bool { return false }
	}
	if o.Unconfirmed == nil {
		o.Unconfirmed = func() bool { return false }
	}
	def := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	def(&o.DeadDelay, time.Minute)
	def(&o.SparseDelay, 2*time.Minute)
	def(&o.Quarantine, 24*time.Hour)
	def(&o.InventoryEvery, 10*time.Minute)
	def(&o.ScrubPeriod, 30*24*time.Hour)
	def(&o.FarEvery, time.Minute)
	def(&o.StepTimeout, 2*time.Minute)
	o.Volume = cmp.Or(o.Volume, honeyant.MainVolume)
	if o.Policies == nil {
		o.Policies = func() uint64 { return 0 }
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return o
}

// Service runs the jobs while this node leads. Made by Start, ended by Close.
type Service struct {
	o     Options
	group worker.Group
	ctx   context.Context
	stop  context.CancelFunc

	keep      *deletionGuard
	heal      *healer
	reclaim   *reclaimer
	repack    *repacker
	defrag    *defragmenter
	inventory *inventory
	scrub     *scrubber
	balance   *balancer
	tier      *tierer
	collect   *collector
	far       *farCopier
	past      *archivist
	pastAudit *PastAuditor
	zones     *zoneGuard
	replay    *replayer
	offSite   *offSiter

	cramped  atomic.Int64            // when a rewrite last waited for room, in Unix nanoseconds
	released atomic.Pointer[writers] // as they were when a person confirmed; nil if nobody has

	mu    sync.Mutex // guards state
	state State
}

// State is what the jobs know, for status. The counts are at most about a second old.
type State struct {
	Scanned      bool   // all chunks have been counted under this leader
	Total        uint64 // chunks alive
	Short        uint64 // with fewer copies on nodes that are up than their policy wants
	Lost         uint64 // with no readable copy on a node that is up
	Pending      uint64 // copies to be made, those of Stuck too
	PendingBytes int64
	ETA          time.Duration
	Stuck        string                     // why some cannot be made, or what a drain waits for
	Draining     map[honeyant.NodeID]uint64 // replicas still on draining stores
	Inventory    InventoryState
	Packs        PackState
	Balance      BalanceState
	Buckets      map[honeyant.StoreID]BucketState // never change it
	Rezoning     int64                            // bytes to move into other zones
	RezoningETA  time.Duration
	Policies     uint64 // Options.Policies when the chunks were last judged

	few [8]uint64 // all chunks, by machines that are up and have a copy on a sound disk

	dataBytes, copyBytes int64 // of the chunks on machines: each once, and all copies

	shape string // of the map by which the chunks were judged
}

// Fewest returns the least number of copies that a chunk has now, wherever they are: one that its
// policy wants elsewhere saves the bytes as well. ok is false if there are no chunks.
func (st *State) Fewest() (copies int, ok bool) {
	copies = slices.IndexFunc(st.few[:], func(n uint64) bool { return n > 0 })
	return copies, copies >= 0
}

// Current reports whether all chunks were looked at since a machine or a store last changed its
// state. Before, the counts are old.
func (st *State) Current(m *honeyant.Map) bool { return st.Scanned && st.shape == shapeOf(m) }

// Start begins all jobs; they end with ctx or Close.
func Start(ctx context.Context, o Options) (*Service, error) {
	s := &Service{o: o.withDefaults()}
	s.ctx, s.stop = context.WithCancel(ctx)
	s.group.Steer = o.Steer
	s.keep = newDeletionGuard(s)
	s.heal = newHealer(s)
	s.reclaim = &reclaimer{s: s, seen: newSightings[deadChunk](reclaimKept)}
	s.repack = &repacker{packWriter: packWriter{s: s}, seen: newSightings[sparse](repackKept)}
	s.defrag = &defragmenter{packWriter: packWriter{s: s}}
	s.inventory = newInventory(s)
	s.scrub = &scrubber{s: s}
	s.balance = &balancer{s: s}
	s.tier = &tierer{s: s}
	s.collect = &collector{s: s, buckets: map[honeyant.StoreID]*garbage{}}
	s.far = &farCopier{s: s, began: time.Now(), rounds: map[honeyant.FarPlace]*farRound{}, lags: map[honeyant.FarPlace]*farLag{}}
	s.past = &archivist{s: s, places: map[honeyant.FarPlace]*archive{}, sweep: sweep{wanted: true}}
	s.pastAudit = &PastAuditor{s: s, turn: syncx.New(1), places: map[honeyant.FarPlace]*pastSchedule{}}
	s.zones = &zoneGuard{s: s}
	s.replay = newReplayer(s)
	s.offSite = newOffSiter(s)
	if o.Logs != nil {
		s.replay.wg.Go(func() { s.replay.run(s.ctx) })
	}
	for _, job := range []worker.Job{
		{Name: "heal", Every: time.Second, Run: s.heal.step},
		{Name: "reclaim", Every: 5 * time.Second, Pace: 0.2, Run: s.reclaim.step},
		{Name: "repack", Every: 15 * time.Second, Pace: 4, Run: s.repack.step},
		{Name: "defrag", Every: time.Minute, Delay: time.Minute, Pace: 4, Run: s.defrag.step},
		{Name: "inventory", Every: s.o.InventoryEvery, Delay: min(time.Minute, s.o.InventoryEvery), Pace: 1, Run: s.inventory.step},
		{Name: "balance", Every: 10 * time.Second, Pace: 4, Run: s.balance.step},
		{Name: "tier", Every: time.Hour, Pace: 1, Run: s.tier.step},
		{Name: "bucket", Every: time.Minute, Delay: 5 * time.Second, Pace: 1, Backoff: time.Minute, MaxBackoff: time.Hour, Run: s.collect.step},
		{Name: "far", Every: farTick, Run: s.far.step},
		{Name: "lag", Every: farTick, Run: s.far.count},
		{Name: "offsite", Every: farTick, Run: s.offSite.step},
		{Name: "scrub", Every: time.Minute, Delay: time.Minute, Pace: 9, Run: s.scrub.step},
	} {
		if err := s.group.Start(s.ctx, job); err != nil {
			s.Close()
			return nil, err
		}
	}
	return s, nil
}

// Close ends the jobs and waits for them. Twice is harmless.
func (s *Service) Close() error {
	s.stop()
	s.replay.wg.Wait()
	err := s.group.Close()
	s.heal.adopt(nil)
	s.inventory.close()
	return err
}

// Workers returns the group of jobs, to list, pause and pace.
func (s *Service) Workers() *worker.Group { return &s.group }

// State returns what the jobs know at present.
func (s *Service) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.state
	st.Draining = maps.Clone(st.Draining)
	return st
}

func (s *Service) update(change func(*State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.state)
}

// MapChanged tells that the map has changed: if states of nodes or stores did, all chunks are
// judged again now.
func (s *Service) MapChanged() { _ = s.group.Wake("heal") } // it fails only when the service is closed

// TakeStock starts an inventory at once.
func (s *Service) TakeStock() error {
	s.inventory.asked.Store(true)
	return s.group.Wake("inventory")
}

// ScrubNow starts a scrub at once.
func (s *Service) ScrubNow(ctx context.Context) error {
	if err := s.scrub.reset(ctx); err != nil {
		return err
	}
	s.collect.auditSoon()
	return s.group.Wake("scrub")
}

// writing reports whether a chunk is being written here, so that metadata may list it soon.
func (s *Service) writing(id honeyant.ChunkID) bool {
	return s.repack.own.busy(id) || s.defrag.own.busy(id) || s.replay.own.busy(id)
}

// step bounds one piece of work on a chunk.
func (s *Service) step(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, s.o.StepTimeout)
}

// chunks goes through the chunks of the volume that match list, in ID order: those that are alive,
// or with list.Dead the dead ones.
func (s *Service) chunks(ctx context.Context, list meta.ListChunks, each func(meta.ChunkInfo) error) error {
	return s.chunksOf(ctx, s.o.Meta, list, each)
}

// chunksOf is chunks in any state.
func (s *Service) chunksOf(ctx context.Context, state meta.Doer, list meta.ListChunks, each func(meta.ChunkInfo) error) error {
	list.Volume = s.o.Volume
	for {
		r, err := meta.Do(ctx, state, &list)
		if err != nil {
			return err
		}
		for _, c := range r.Chunks {
			list.After = c.ID
			if (c.Count == 0) != list.Dead {
				continue // without Dead, the list has both
			}
			if err := each(c); err != nil {
				return err
			}
		}
		if r.EOF || len(r.Chunks) == 0 {
			return nil
		}
	}
}

// CountOn counts the replicas that metadata list on the stores of a node, dead chunks
// included, and the newest backup if it is nowhere else: the proof at the end of a drain.
func (s *Service) CountOn(ctx context.Context, node honeyant.NodeID) (uint64, error) {
	m := s.o.Map()
	if m == nil {
		return 0, honeyant.E("maintenance.CountOn", honeyant.Unavailable, node.String(), errors.New("no cluster map yet"))
	}
	var held uint64
	err := s.eachKind(ctx, func(c *meta.ChunkInfo, count, _ int64) {
		for _, r := range c.Replicas {
			if st, ok := m.Store(r.Store); ok && st.Node == node {
				held += uint64(count)
			}
		}
	})
	if held > 0 || err != nil {
		return held, err
	}
	return s.keep.onlyOn(ctx, m, node)
}

// applied returns Options.Applied, or 0 if it is unknown.
func (s *Service) applied() uint64 {
	if s.o.Applied == nil {
		return 0
	}
	return s.o.Applied()
}

// changes returns Options.Changes, or 0 if it is unknown.
func (s *Service) changes() uint64 {
	if s.o.Changes == nil {
		return 0
	}
	return s.o.Changes()
}

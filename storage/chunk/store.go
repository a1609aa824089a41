package chunk

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/storage/disk"
)

// The defaults of Options, in bytes, and fixed numbers.
const (
	DefaultSegmentSize = 256 << 20
	DefaultReserveStep = 16 << 20
	DefaultStreams     = 16

	syncEvery    = 8 << 20 // bytes written to a segment before a sync is due (rule 37)
	reservePart  = 20      // one of so many parts of the capacity stays free
	recordsKept  = 1024    // parsed states kept in memory
	waitForPlace = 30 * time.Second
)

// Options of a store. The zero value means the defaults.
type Options struct {
	Capacity    int64        // bytes on disk, 0 = all the disk gives
	Log         *slog.Logger // nil: nothing is logged
	SegmentSize int64        // bytes, 0 = DefaultSegmentSize, less for a capacity below 4 GiB
	ReserveStep int64        // bytes, 0 = DefaultReserveStep, less for a capacity below 1 GiB
	Streams     int          // write buffers of 256 KiB, 0 = DefaultStreams; further writers write without one
	OnFailing   func(error)  // called once, without a lock held, when the store turns failing
	Compress    func() bool  // reports whether a new chunk may be compressed; nil: never
	Key         *diskkey.Key // encrypts new chunks; a store that has some needs it
}

// Validate names every fault.
func (o *Options) Validate() error {
	var faults []error
	if o.Capacity < 0 || o.Capacity > 0 && o.Capacity < 1<<20 {
		faults = append(faults, fmt.Errorf("capacity %d: want 0 or at least 1 MiB", o.Capacity))
	}
	if o.SegmentSize < 0 || o.SegmentSize%sectorSize != 0 || o.SegmentSize > (maxSector+1)*sectorSize || o.SegmentSize > 0 && o.SegmentSize < 64<<10 {
		faults = append(faults, fmt.Errorf("segment size %d: want a multiple of 4 KiB from 64 KiB to 64 GiB", o.SegmentSize))
	}
	if o.ReserveStep < 0 || o.ReserveStep%sectorSize != 0 {
		faults = append(faults, fmt.Errorf("reserve step %d: want a multiple of 4 KiB", o.ReserveStep))
	}
	if o.Streams < 0 {
		faults = append(faults, fmt.Errorf("streams %d: want at least 1", o.Streams))
	}
	if err := errors.Join(faults...); err != nil {
		return honeyant.E("chunk.Options", honeyant.Invalid, "", err)
	}
	return nil
}

func (o Options) withDefaults() Options {
	clamp := func(v, low, high int64) int64 { return min(max(v, low), high) &^ (sectorSize - 1) }
	share := func(parts, low, high int64) int64 {
		if o.Capacity == 0 {
			return high
		}
		return clamp(o.Capacity/parts, low, high)
	}
	o.SegmentSize = cmp.Or(o.SegmentSize, share(16, 32<<20, DefaultSegmentSize))
	o.ReserveStep = cmp.Or(o.ReserveStep, share(64, 1<<20, DefaultReserveStep))
	o.ReserveStep = min(o.ReserveStep, o.SegmentSize)
	o.Streams = cmp.Or(o.Streams, DefaultStreams)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return o
}

// Store is the chunks in one directory. Safe for concurrent use.
type Store struct {
	fs      disk.FS
	options Options
	log     *slog.Logger
	lock    io.Closer
	wg      sync.WaitGroup
	slabs   chan *slab // bounded by Options.Streams; nil entries are not yet made
	frames  framePool
	codecs  codecs
	logs    SyncLogs
	cache   [recordsKept]atomic.Pointer[record]

	growToken    chan struct{} // held while segments are made or made longer
	identToken   chan struct{} // held while STORE is written
	sidecarToken chan struct{} // held while a sidecar is written or removed
	erasing      rwLock        // entered by deletes; shut to see or move records while none dies
	noReserve    atomic.Bool
	noPunch      atomic.Bool
	upgraded     atomic.Bool
	blockCRCs    atomic.Bool // new records get them

	copying     bool        // see copying.go
	unballasted atomic.Bool // the room for dead marks was needed

	key [16]byte // of ident, for readers without mu

	// mu guards the rest, as far as their types say so.
	mu       sync.RWMutex
	ident    identity // its key never changes
	index    catalog
	segments segmentTable
	keeper   housekeeping
	active   [classes]*segment
	next     uint64                   // number of the next segment
	busy     map[uint64]chan struct{} // by key: put or delete in progress; closed at its end
	writing  map[address]bool         // places not yet in the catalog; true if a checkpoint has it
	foreign  int64                    // bytes of files not understood
	spare    int64                    // bytes reserved ahead
	copied   int64                    // bytes that the compaction in progress has written
	refused  int64                    // bytes that a test write has to prove; see refusal.go
	failing  error
	readOnly error // set by Open only
	loading  bool
	closed   bool
}

// Open locks the directory at which fs is rooted and brings the index up from what is in
// it; an empty directory becomes a new store. Kinds: Conflict (another process has it),
// Corrupt (it is no store any more), Permission (it needs another key), Invalid, and those of disk.
func Open(fs disk.FS, o Options) (*Store, error) {
	const op = "chunk.Open"
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	lock, err := fs.Lock("LOCK")
	if err != nil {
		return nil, honeyant.E(op, honeyant.Other, "", err)
	}
	s := &Store{
		fs: fs, options: o, log: o.Log, lock: lock,
		slabs: make(chan *slab, o.Streams), growToken: make(chan struct{}, 1), identToken: make(chan struct{}, 1),
		sidecarToken: make(chan struct{}, 1), busy: map[uint64]chan struct{}{}, writing: map[address]bool{}, loading: true,
		refused: sectorSize,
	}
	s.logs = SyncLogs{s: s, reading: syncx.New(1), open: map[honeyant.ChunkID]*syncLog{}, sealed: map[honeyant.ChunkID]sealedLog{}}
	s.index.s, s.index.changed = s, map[slot]address{}
	s.segments.s, s.segments.open = s, map[uint64]*segment{}
	s.keeper = housekeeping{s: s, wake: make(chan struct{}, 1), stop: make(chan struct{}), turn: syncx.New(1), postponed: map[uint64]postponement{}, resumed: time.Now()}
	for range o.Streams {
		s.slabs <- nil
	}
	l := loader{Store: s}
	l.openCopying()
	if err := l.load(); err != nil {
		s.segments.close()
		s.index.close()
		return nil, errors.Join(honeyant.E(op, honeyant.Other, "", err), lock.Close())
	}
	if s.loading = false; s.upgraded.Load() && s.readOnly == nil {
		s.keeper.blocked = false
		s.wg.Go(s.keeper.run)
	}
	return s, nil
}

func errClosed(op string) error {
	return honeyant.E(op, honeyant.Unavailable, "", errors.New("the store is closed"))
}

// mayChange is nil if the store takes changes; mu is held.
func (s *Store) mayChange(op string) error {
	switch {
	case s.closed:
		return errClosed(op)
	case s.failing != nil:
		return honeyant.E(op, honeyant.Unavailable, "", s.failing)
	case s.readOnly != nil:
		return honeyant.E(op, honeyant.Unsupported, "", s.readOnly)
	}
	return nil
}

// sound is nil if the store's files may be changed, be it by Close.
func (s *Store) sound() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return cmp.Or(s.failing, s.readOnly)
}

// begin counts an operation that Close has to wait for; end it with wg.Done.
func (s *Store) begin(op string) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if err := s.mayChange(op); err != nil {
		return err
	}
	s.wg.Add(1)
	return nil
}

// enter is begin for what must be tidied up even if the store is failing.
func (s *Store) enter() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return false
	}
	s.wg.Add(1)
	return true
}

// Close waits for what is in progress, saves the index so that the next Open is quick, and
// gives the directory free. Writers that are open lose their chunk. Twice is harmless.
func (s *Store) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.mu.Unlock()
	close(s.keeper.stop)
	s.wg.Wait()
	var errs []error
	upgraded := s.upgraded.Load()
	for _, r := range s.segments.where(func(r *row) bool { return !r.broken && (!r.sealed || !upgraded && !r.sidecar) }) {
		if s.sound() != nil {
			break // a failing disk is left alone: the next Open scans
		}
		seg, err := s.segments.acquire(r.number)
		if err == nil {
			err = s.retire(seg)
			seg.release()
		}
		// A disk that fails only now loses nothing either: all that was acknowledged is synced.
		if err != nil && s.sound() == nil {
			errs = append(errs, err)
		}
	}
	if upgraded {
		s.keeper.close()
	}
	s.segments.close()
	s.index.close()
	errs = append(errs, s.logs.close(), s.lock.Close())
	if err := errors.Join(errs...); err != nil {
		return honeyant.E("chunk.Close", honeyant.Other, "", err)
	}
	return nil
}

// Usage is the state of a store. Sizes are in bytes.
type Usage struct {
	Capacity    int64 // what it may hold at all
	Used        int64 // what its records occupy
	Waste       int64 // the part of Used that no live chunk needs
	Available   int64 // what new chunks of any size may still take, the reserve kept
	Chunks      int
	Failing     bool
	ReadOnly    bool  // a newer version wrote here
	MemoryBytes int64 // index, parsed states and write buffers
}

// Usage returns how full the store is.
func (s *Store) Usage() Usage {
	free := s.diskFree()
	s.mu.RLock()
	defer s.mu.RUnlock()
	u := Usage{Capacity: s.capacity(free), Used: s.used(), Chunks: s.index.count, Failing: s.failing != nil, ReadOnly: s.readOnly != nil}
	u.Waste = max(0, u.Used-s.segments.payload)
	if !u.Failing && !u.ReadOnly {
		u.Available = max(0, limit(u.Capacity)-u.Used)
	}
	u.MemoryBytes = s.index.bytes() + rowMemory*int64(len(s.segments.rows)) + int64(s.options.Streams)*slabSize
	for i := range s.cache {
		if r := s.cache[i].Load(); r != nil {
			u.MemoryBytes += 128 + 4*int64(len(r.crcs)+len(r.ends)+len(r.blockCRCs))
		}
	}
	return u
}

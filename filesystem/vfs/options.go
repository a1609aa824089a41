package vfs

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/storage/placement"
)

// A Loss describes lost writes or changes of one file or directory.
type Loss = session.Loss

// Meta is a session with the metadata leader.
type Meta = session.Meta

// Chunks reads and writes chunks on their stores. It is safe for concurrent use.
type Chunks interface {
	// Write stores data in all targets. data is at most honeyant.ChunkSize bytes, and is not used
	// after Write returns. When a target fails, next picks a replacement, given all failed stores
	// so far. The result lists the stores that have the chunk on stable storage: at least one, but
	// possibly fewer than targets. An ID may be written again with the same bytes.
	Write(ctx context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID,
		next func(bad []honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error)
	// Read fills p with the chunk's verified bytes, starting at off. Stale or NotExist means that
	// the listed replicas are gone; newer extents may list others.
	Read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error
}

// SyncLogs writes sync logs on stores; replica.SyncLogs implements it. Each call succeeds only if
// it does on all stores. It is safe for concurrent use.
type SyncLogs interface {
	Create(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID) error
	// Append returns once record number seq is on stable storage. With restart, it replaces all
	// earlier ones.
	Append(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID, seq uint64, restart bool, record []byte) error
	Remove(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID) error
}

// Options configure a Volume. Zero values select the defaults.
type Options struct {
	Volume honeyant.VolumeID // default honeyant.MainVolume
	Meta   Meta
	Chunks Chunks
	Linked Linked                 // may be nil
	Map    func() *honeyant.Map   // the current cluster map; may return nil at first
	Node   honeyant.NodeID        // this node, 0 if it has no store; for placement near the writer
	Links  func() placement.Links // measured from this node; may be nil
	OnRead func(honeyant.ChunkID) // called for the chunks that programs read; may be nil
	OnLoss func(Loss)             // called for lost bytes and changes; must not block; may be nil
	Socket string                 // of the daemon, for programs that ask a mount; may be empty

	// Reserve keeps room for services. It may be nil.
	Reserve *placement.ReserveSwitch
	// SyncLogs needs a leader that replays them. If it is nil, each fsync commits.
	SyncLogs SyncLogs

	WriteMemory   int64 // bytes written and not yet committed; default 8 MiB
	ReadMemory    int64 // bytes read ahead; default 8 MiB
	NameMemory    int64 // names and attributes cached under leases; default 3 MiB
	JournalMemory int64 // state held under exclusive leases; default 4 MiB
	TakeNames     int   // directory entries fetched per request; default 4096
	NoJournal     bool  // make no local changes, even if Meta is a session.Leased
	// FlushInterval is the age by which dirty bytes and changes are sent. It bounds what a crash of
	// this machine can lose. The default is 1 s.
	FlushInterval time.Duration
	// Deadline ("volume-call") is the longest that a call waits for others. The default is 30 s.
	Deadline time.Duration
	MapAge   time.Duration // the maximum age of store sizes in Map; default 3 s
	// SpaceWait ("no-space") is how long a flush waits for space before ENOSPC. The default is 5 s.
	SpaceWait time.Duration

	// OnFenced is called once for each dead session, in its own goroutine. It should open a new
	// session and pass it to Reset. Meanwhile calls wait, up to their deadline. Close waits for
	// OnFenced until Close's context ends.
	OnFenced func(dead Meta)
	// Ledger lets the next process recover the writes and changes that this one has not stored. If
	// it is nil, they are lost with the process.
	Ledger *handover.Ledger
	Left   *handover.State // what an earlier process left in Ledger; if nil, New loads it
	Arena  *buffers.Arena  // WriteMemory bytes of buffers; Resume recovers their contents
	// OnLocks receives the locks that programs hold on a file, on each change and before the
	// program's call returns. It must not block. Keep each list that is not nil for ResumeLocks,
	// even an empty one.
	OnLocks func(ino honeyant.Ino, locks filelock.List)
	Log     *slog.Logger // default: discards
}

func (o *Options) setDefaults() {
	setDefault(&o.Volume, honeyant.MainVolume)
	setDefault(&o.WriteMemory, 8<<20)
	setDefault(&o.ReadMemory, 8<<20)
	setDefault(&o.NameMemory, 3<<20)
	setDefault(&o.JournalMemory, 4<<20)
	setDefault(&o.TakeNames, 4096)
	setDefault(&o.FlushInterval, time.Second)
	setDefault(&o.Deadline, 30*time.Second)
	setDefault(&o.MapAge, 3*time.Second)
	setDefault(&o.SpaceWait, 5*time.Second)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// Validate returns one error that lists all invalid options.
func (o *Options) Validate() error {
	var faults []error
	if o.Meta == nil {
		faults = append(faults, errors.New("no Meta"))
	}
	if o.Chunks == nil {
		faults = append(faults, errors.New("no Chunks"))
	}
	if o.Map == nil {
		faults = append(faults, errors.New("no Map"))
	}
	if o.WriteMemory < 0 || o.WriteMemory > 0 && o.WriteMemory < buffers.MinPool {
		faults = append(faults, errors.New("less than 64 KiB of WriteMemory"))
	}
	if o.ReadMemory < 0 || o.NameMemory < 0 || o.TakeNames < 0 || o.FlushInterval < 0 || o.Deadline < 0 || o.MapAge < 0 || o.SpaceWait < 0 {
		faults = append(faults, errors.New("negative size or duration"))
	}
	if len(faults) == 0 {
		return nil
	}
	return honeyant.E("volume.Validate", honeyant.Invalid, "options", errors.Join(faults...))
}

// late reports whether the leader takes changes whose leases or session are lost.
func (o *Options) late() bool { return wire.LevelOf(o.Map()) >= feature.LateChanges }

// within limits ctx to Options.Deadline.
func (o *Options) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return session.Within(ctx, o.Deadline)
}

// Linked answers the operations inside linked buckets. Options.Chunks reads their chunks.
type Linked interface {
	Answers(op meta.Op) bool
	Do(ctx context.Context, colony meta.Doer, op meta.Op) (meta.Reply, error)
}

// maxPacked is the size in bytes of the largest file that shares a chunk with others.
const maxPacked = 128 << 10

// minPacked is the size in bytes below which a writeback within the inline limit is always stored
// inline.
const minPacked = 512

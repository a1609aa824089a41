package replica

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Options configure a Client and the Server that uses it. Network and Map are required. For the
// other fields, zero values mean the defaults.
type Options struct {
	Network rpc.Network
	Map     func() *honeyant.Map
	Local   Local        // default: no local stores
	Buckets BucketStores // default: none
	Self    honeyant.NodeID
	Log     *slog.Logger

	// OnBad is called for a replica that fails its checksum, or is missing from a bucket. It must
	// not block.
	OnBad func(honeyant.ChunkID, honeyant.Replica)

	// Fresh returns an error while this node must not serve peers because its member list is too
	// old (rule 33). By default it always serves.
	Fresh func() error

	// Session returns a session's node, or 0, and its low-water mark. It is asked about the writes
	// of clients. If nil, no caller counts as a client.
	Session func(context.Context, honeyant.SessionID) (node honeyant.NodeID, lowWater uint64, err error)

	Silence  time.Duration // give up on a node that sends nothing for this long (2 s)
	First    time.Duration // the same for a read that has other replicas to try (1 s)
	Patience time.Duration // time limit for a store's work on one chunk (honeyant.StoreTimeout)
	Avoid    time.Duration // how long to avoid a node after giving up on it (5 s)

	Conns int // maximum connections to one node (16)
	Idle  int // how many of them stay open when idle (16); they hold no buffers
	// Streams limits the reads served at once, and likewise the puts. Puts that forward get half as
	// many. The default is 16, which takes up to 5 MiB.
	Streams int
	Chain   int // size from which a chunk is sent through a chain, not in parallel (256 KiB)
}

func (o Options) withDefaults() Options {
	setDefault(&o.Silence, 2*time.Second)
	setDefault(&o.First, time.Second)
	setDefault(&o.Patience, honeyant.StoreTimeout)
	setDefault(&o.Avoid, 5*time.Second)
	setDefault(&o.Conns, 16)
	setDefault(&o.Idle, o.Conns)
	setDefault(&o.Streams, 16)
	setDefault(&o.Chain, 256<<10)
	if o.Fresh == nil {
		o.Fresh = func() error { return nil }
	}
	if o.Local == nil {
		o.Local = nowhere{}
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.OnBad == nil {
		o.OnBad = func(honeyant.ChunkID, honeyant.Replica) {}
	}
	return o
}

// level returns the colony's format level.
func (o *Options) level() wire.Level { return wire.LevelOf(o.Map()) }

func (o *Options) marshal(fields func(*wire.Codec)) []byte { return o.level().Marshal(fields) }

func setDefault[T int | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}

// nowhere is the Local of a process without stores.
type nowhere struct{}

func (nowhere) Store(honeyant.StoreID) (ChunkStore, bool) { return nil, false }

package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// volumeRecord is the stored form of a volume.
type volumeRecord struct {
	Name   string
	Policy honeyant.Policy // the default of the volume

	rest string // see wire.Codec.Keep
}

func (r *volumeRecord) fields(c *wire.Codec) {
	record.Version(c, "volume")
	c.String(&r.Name, 255)
	wire.Policy(c, &r.Policy)
	c.Keep(&r.rest)
}

// sessionRecord is the stored form of a session. A session without a record is dead for good.
type sessionRecord struct {
	Node honeyant.NodeID
	Name string
	Dead bool // it has ended, but had too many locks to drop in one step
	// Expired: it is dead because it was silent, and its machine may come back. From level 5 on.
	Expired bool

	rest string // see wire.Codec.Keep
}

func (r *sessionRecord) fields(c *wire.Codec) {
	record.Version(c, "session")
	wire.Uint(c, &r.Node)
	c.String(&r.Name, 300)
	c.Bool(&r.Dead)
	if c.Since(feature.LateChanges) {
		c.Bool(&r.Expired)
	}
	c.Keep(&r.rest)
}

// slotRecord holds the last change that ran in a session's slot, and its reply (M4).
type slotRecord struct {
	Seq      uint64
	Code     Code
	Kind     honeyant.Kind // if Failed: the error's kind; Text has its message
	Failed   bool
	Text     string
	Reply    []byte
	LowWater uint64 // highest of the slot's commits so far (rule 10)

	rest string // see wire.Codec.Keep
}

func (r *slotRecord) fields(c *wire.Codec) {
	record.Version(c, "slot")
	wire.Uint(c, &r.Seq)
	wire.Uint(c, &r.Code)
	c.Bool(&r.Failed)
	wire.Uint(c, &r.Kind)
	c.String(&r.Text, MaxStoredReply)
	c.Bytes(&r.Reply, MaxStoredReply)
	wire.Uint(c, &r.LowWater)
	c.Keep(&r.rest)
}

// nodeRecord is the stored form of a node. Removed nodes stay, so that they are refused for good
// (rule 33).
type nodeRecord struct {
	Node      honeyant.Node
	PublicKey []byte

	rest string // see wire.Codec.Keep
}

func (r *nodeRecord) fields(c *wire.Codec) {
	record.Version(c, "node")
	wire.Node(c, &r.Node)
	c.Bytes(&r.PublicKey, 4096)
	c.Keep(&r.rest)
}

// storeRecord is the stored form of a store. Removed stores stay: chunks may still name them, and
// there are few.
type storeRecord struct {
	Store honeyant.Store
	Key   string

	rest string // see wire.Codec.Keep
}

func (r *storeRecord) fields(c *wire.Codec) {
	record.Version(c, "store")
	wire.Store(c, &r.Store)
	c.String(&r.Key, 64)
	c.Keep(&r.rest)
}

// intentRecord says that a replica of a chunk is being made in a store (rule 12).
type intentRecord struct {
	Intent uint64

	rest string // see wire.Codec.Keep
}

func (r *intentRecord) fields(c *wire.Codec) {
	record.Version(c, "intent")
	wire.Uint(c, &r.Intent)
	c.Keep(&r.rest)
}

// appliedRecord is the position up to which the log is applied (M1, M3).
type appliedRecord struct {
	Index uint64 // of the last log entry
	Term  uint64 // its term
	Epoch uint64 // log index of the current epoch-open
	Seq   uint64 // last batch of that epoch

	rest string // see wire.Codec.Keep
}

func (r *appliedRecord) fields(c *wire.Codec) {
	record.Version(c, "applied")
	wire.Uint(c, &r.Index)
	wire.Uint(c, &r.Term)
	wire.Uint(c, &r.Epoch)
	wire.Uint(c, &r.Seq)
	c.Keep(&r.rest)
}

package record

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Chunk is the stored form of a chunk: meta.ChunkInfo without the derived fields.
type Chunk struct {
	Sum      honeyant.ChunkSum
	Count    uint64
	PolicyAt honeyant.Ino
	Replicas []ReplicaInfo
	Unused   int64 // length minus that of all its extents; negative if clones share it
	Tiering

	Tags   Tags   // of all its extents
	Tagged uint64 // extents that have any; the others have PolicyAt

	Use      Use
	Measured Space // unless Use is UseUnlisted or UsePlain

	// Rewritten is set once the colony itself has taken bytes of a file out of the chunk. A backup
	// may then need it for a file that nobody has changed.
	Rewritten bool

	rest string // see wire.Codec.Keep
}

// Fields encodes or decodes.
func (r *Chunk) Fields(c *wire.Codec) {
	wire.Sum(c, &r.Sum)
	wire.Uint(c, &r.Count)
	wire.Uint(c, &r.PolicyAt)
	wire.Slice(c, &r.Replicas, 64, func(c *wire.Codec, i *ReplicaInfo) {
		wire.Replica(c, &i.Replica)
		c.Bool(&i.Dropping)
		c.Bool(&i.Bad)
	})
	if c.More() { // old records lack it, and count from 0
		wire.Int(c, &r.Unused)
	}
	later := c.Decoding() || r.Use != UseUnlisted || r.Rewritten || r.rest != ""
	if (later || r.Tiering != Tiering{} || r.Tags != "") && c.Since(feature.Buckets) {
		r.Tiering.Fields(c)
	}
	if (later || r.Tags != "") && c.Since(feature.Tags) {
		r.Tags.Fields(c)
		wire.Uint(c, &r.Tagged)
	}
	if later && c.Since(feature.Uses) {
		if wire.Uint(c, &r.Use); r.Use >= UseShared {
			r.Measured.Fields(c)
		}
		if c.Decoding() || r.Rewritten || r.rest != "" {
			c.Bool(&r.Rewritten)
		}
	}
	c.Keep(&r.rest)
}

// Tiering is the state of a chunk whose policy has a tier.
type Tiering struct {
	LastRead int64 // Unix seconds; 0: not recorded yet
	Cold     bool
}

// Fields encodes or decodes.
func (t *Tiering) Fields(c *wire.Codec) {
	wire.Int(c, &t.LastRead)
	c.Bool(&t.Cold)
}

// Apply returns the policy for the chunk, given its directory's policy p.
func (t *Tiering) Apply(p honeyant.Policy) honeyant.Policy {
	if t.Cold {
		return p.Cold()
	}
	return p
}

// ReplicaInfo is one replica and its state.
type ReplicaInfo struct {
	honeyant.Replica
	Dropping bool // a drop is committed and not yet carried out (rule 5)
	Bad      bool // found damaged by a reader or the scrub, and not yet replaced
}

func (r *Chunk) Find(is func(ReplicaInfo) bool) int { return slices.IndexFunc(r.Replicas, is) }

// sparseLeast is the minimum of unused bytes in a sparse chunk that is cold or unlisted.
const sparseLeast = 16 << 10

// Sparse reports whether a live chunk is worth repacking, or must be measured to know that. Where
// a rewrite takes a scan of all extents or a download from a tier, half of it must be unused.
func (r *Chunk) Sparse() bool {
	switch waste := r.Waste(); {
	case r.Count == 0:
		return false
	case r.Use == UseChanged:
		return true
	case r.Use == UseUnlisted || r.Cold:
		return waste >= sparseLeast && 2*waste > uint64(r.Sum.Length)
	default:
		return Wasteful(waste, r.Sum.Length)
	}
}

package record

import (
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Usage holds a volume's counters. They change in the same batch as what they count.
type Usage struct {
	StatFS StatFS
	Counts Counts // without Chunks, which StatFS has
	Space  Space  // from level 4 on

	rest string // see wire.Codec.Keep
}

// Fields encodes or decodes.
func (r *Usage) Fields(c *wire.Codec) {
	Version(c, "usage")
	r.StatFS.Fields(c)
	r.Counts.Fields(c)
	if c.Since(feature.Uses) {
		r.Space.Fields(c)
	}
	c.Keep(&r.rest)
}

// StatFS counts the inodes and bytes of a volume.
type StatFS struct {
	Inodes      uint64
	Bytes       uint64 // logical bytes of files, holes left out
	InlineBytes uint64 // of these, kept with the metadata
	Chunks      uint64
	ChunkBytes  uint64 // bytes of chunks, one copy counted
}

// Fields encodes or decodes.
func (r *StatFS) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Inodes)
	wire.Uint(c, &r.Bytes)
	wire.Uint(c, &r.InlineBytes)
	wire.Uint(c, &r.Chunks)
	wire.Uint(c, &r.ChunkBytes)
}

// Counts counts live chunks, and what waits to be healed or freed.
type Counts struct {
	Chunks  uint64 // alive
	Short   uint64 // alive, with too few copies as of their last commit, heal or drop
	Dead    uint64 // waiting to be reclaimed
	Orphans uint64
	Queued  uint64 // data IDs waiting to be freed
}

// Fields encodes or decodes.
func (r *Counts) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Chunks)
	wire.Uint(c, &r.Short)
	wire.Uint(c, &r.Dead)
	wire.Uint(c, &r.Orphans)
	wire.Uint(c, &r.Queued)
}

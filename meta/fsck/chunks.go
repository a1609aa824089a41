package fsck

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// extentRef is what an extent says about its chunk.
type extentRef struct {
	data                record.DataID
	offset              uint64
	chunkOffset, length uint32
	tags                record.Tags
	owner               honeyant.Ino // its file; 0: none
	policies            filePolicies
}

func (r *extentRef) fields(c *wire.Codec) {
	wire.Uint(c, &r.data)
	wire.Uint(c, &r.offset)
	wire.Uint(c, &r.chunkOffset)
	wire.Uint(c, &r.length)
	r.tags.Fields(c)
	wire.Uint(c, &r.owner)
	r.policies.fields(c)
}

// checkedChunk is a chunk ID, with its record if it has a sound one.
type checkedChunk struct {
	id           honeyant.ChunkID
	exists       bool
	said         record.Chunk
	refs, listed uint64      // its extents, and the entries of its list
	dead, sparse bool        // has that mark
	used         int64       // counted
	tags         record.Tags // its recorded tags, minus those found on extents
	tagged       uint64      // likewise
}

func (c *checker) chunkFault(n *checkedChunk, format string, args ...any) {
	c.fault("chunk "+n.id.String(), format, args...)
}

// checkChunks compares each chunk with its marks and its extents.
func (c *checker) checkChunks() {
	var (
		n checkedChunk
		r extentRef
	)
	table := func(table byte, check func(value []byte)) source {
		return c.records(table, chunkBytes, chunkBytes, func(_, value []byte) { check(value) })
	}
	join(func(at id) {
		n = checkedChunk{}
		binary.BigEndian.PutUint64(n.id[:], at.hi)
		binary.BigEndian.PutUint64(n.id[8:], at.lo)
	}, func() { c.compareChunk(&n) },
		table(record.TabChunk, func(value []byte) {
			c.step()
			if err := wire.Unmarshal(value, n.said.Fields); err != nil {
				c.chunkFault(&n, "%v", err)
				return
			}
			n.exists, n.tags, n.tagged = true, n.said.Tags, n.said.Tagged
		}),
		table(record.TabDead, func([]byte) {
			c.usage.Counts.Dead++
			if n.dead = true; !n.exists {
				c.chunkFault(&n, "is dead, but missing")
			}
		}),
		table(record.TabShort, func([]byte) {
			if c.usage.Counts.Short++; !n.exists || n.dead {
				c.chunkFault(&n, "is marked short, but dead or missing")
			}
		}),
		table(record.TabSparse, func([]byte) {
			if n.sparse = n.exists && !n.dead; !n.sparse {
				c.chunkFault(&n, "is marked sparse, but dead or missing")
			}
		}),
		c.records(record.TabUses, chunkBytes, chunkBytes+16, func(_, _ []byte) { n.listed++ }),
		c.references(&c.toChunks, r.fields, func() { c.reference(&n, &r) }),
	)
}

// reference counts an extent in its chunk, and checks that it lies within the chunk.
func (c *checker) reference(n *checkedChunk, r *extentRef) {
	if !n.exists {
		c.fault(extentString(r.data, r.offset), "chunk %s is missing", n.id)
		return
	}
	n.refs++
	if r.tags != "" {
		n.tags, n.tagged = n.tags.Plus(r.tags, -1), n.tagged-1
	}
	n.used += int64(r.length)
	if length := n.said.Sum.Length; r.length == 0 || uint64(r.chunkOffset)+uint64(r.length) > uint64(length) {
		c.fault(extentString(r.data, r.offset), "%d bytes at %d of a chunk of %d", r.length, r.chunkOffset, length)
	}
	c.extentPolicy(n, r)
}

func (c *checker) compareChunk(n *checkedChunk) {
	if !n.exists {
		return
	}
	said := &n.said
	if said.Count != n.refs {
		c.chunkFault(n, "count %d, but %d extents", said.Count, n.refs)
	}
	if n.listed > n.refs || n.listed < n.refs && said.Use != record.UseUnlisted {
		c.chunkFault(n, "lists %d of its %d extents", n.listed, n.refs)
	}
	c.usage.Space.Replace(record.Space{}, said.Space())
	if n.tags != "" || n.tagged != 0 {
		c.chunkFault(n, "miscounts its extents under the policies %v", n.tags.Policies())
	}
	if n.dead != (said.Count == 0) {
		c.chunkFault(n, "count %d, listed as dead: %v", said.Count, n.dead)
	}
	// Old records started counting Unused from 0, so a value that is too low is no fault.
	if unused := int64(said.Sum.Length) - n.used; said.Count > 0 && said.Unused > unused {
		c.chunkFault(n, "%d bytes unused, the record says %d", unused, said.Unused)
	}
	if n.sparse != said.Sparse() {
		c.chunkFault(n, "%d of %d bytes unused, marked sparse: %v", said.Unused, said.Sum.Length, n.sparse)
	}
	if !n.dead {
		c.usage.StatFS.Chunks++
		c.usage.StatFS.ChunkBytes += uint64(said.Sum.Length)
	}
}

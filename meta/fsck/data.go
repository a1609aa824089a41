package fsck

import (
	"encoding/binary"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// dataOwner is what a file says about its data ID.
type dataOwner struct {
	owner              honeyant.Ino // 0: none
	size, covered      uint64
	floor, floorBefore uint64
	policies           filePolicies
}

func (o *dataOwner) fields(c *wire.Codec) {
	wire.Uint(c, &o.owner)
	wire.Uint(c, &o.size)
	wire.Uint(c, &o.covered)
	wire.Uint(c, &o.floor)
	wire.Uint(c, &o.floorBefore)
	o.policies.fields(c)
}

// checkedData is a data ID. It belongs to a file, or is queued to be freed.
type checkedData struct {
	id record.DataID
	dataOwner
	sum, end uint64 // the bytes found in extents, and where the last one ends
	queue    record.Queued
	queued   bool
}

// checkData compares each file with its extents, and refers those to their chunks.
func (c *checker) checkData() {
	var (
		n checkedData
		o dataOwner
		p record.PlacedExtent
	)
	join(func(at id) { n = checkedData{id: record.DataID(at.hi)} }, func() { c.compareData(&n) },
		c.references(&c.toData, o.fields, func() {
			c.step()
			if n.owner != 0 {
				c.fault(record.InoString(o.owner), "shares data ID %d with %s", n.id, record.InoString(n.owner))
			}
			n.dataOwner = o
		}),
		c.records(record.TabQueue, numberBytes, 8, func(_, value []byte) { c.queued(&n, value) }),
		c.records(record.TabExtent, numberBytes, 16, func(rest, value []byte) {
			p = record.PlacedExtent{Offset: binary.BigEndian.Uint64(rest[8:])}
			if err := wire.Unmarshal(value, p.Fields); err != nil {
				c.fault(extentString(n.id, p.Offset), "%v", err)
				return
			}
			c.extent(&n, &p)
		}),
	)
}

func extentString(data record.DataID, offset uint64) string {
	return fmt.Sprintf("extent of data %d at %d", data, offset)
}

func (c *checker) queued(n *checkedData, value []byte) {
	object := fmt.Sprintf("queued data %d", n.id)
	c.usage.Counts.Queued++
	var q record.Queued
	if !c.decode(object, value, q.Fields) {
		return
	}
	n.queue, n.queued = q, true
	switch {
	case q.Ino == 0 && n.owner != 0:
		c.fault(object, "%s still uses it", record.InoString(n.owner))
	case q.Ino != n.owner:
		c.fault(object, "is a cut of %s, which does not use it", record.InoString(q.Ino))
	case q.Ino != 0 && (n.floor != q.Version || n.floorBefore > q.From):
		c.fault(object, "the floor is %d at version %d, the cut %d at %d", n.floorBefore, n.floor, q.From, q.Version)
	}
}

// extent checks an extent against its file.
func (c *checker) extent(n *checkedData, p *record.PlacedExtent) {
	fault := func(format string, args ...any) { c.fault(extentString(n.id, p.Offset), format, args...) }
	if p.Offset < n.end {
		fault("overlaps the one before, which ends at %d", n.end)
	}
	n.end = p.End()
	saved := n.id&record.SavedData != 0
	c.usage.StatFS.Bytes += uint64(p.Length)
	if p.Inline == nil {
		r := extentRef{data: n.id, offset: p.Offset, chunkOffset: p.ChunkOffset, length: p.Length, tags: p.Tags}
		if !saved {
			r.owner, r.policies = n.owner, n.policies
		}
		c.toChunks.add(idOf(p.Chunk[:], chunkBytes), r.fields)
	} else {
		c.usage.StatFS.InlineBytes += uint64(p.Length)
		if !p.Chunk.IsZero() || len(p.Inline) != int(p.Length) || p.End() > honeyant.InlineLimit {
			fault("bad inline data of %d bytes", p.Length)
		}
	}
	if saved {
		c.savedExtents++
		return
	}
	if n.owner == 0 {
		if !n.queued || p.Version > n.queue.Version || p.Offset < n.queue.From {
			fault("belongs to nothing")
		}
		return
	}
	n.sum += uint64(p.Length)
	stale := n.floor != 0 && p.Version <= n.floor && p.End() > n.floorBefore
	if stale && (!n.queued || p.Offset < n.queue.From) {
		fault("is cut off, but not queued to be freed")
	}
	if !stale && p.End() > n.size {
		fault("reaches past the size %d", n.size)
	}
}

func (c *checker) compareData(n *checkedData) {
	if n.owner == 0 {
		return
	}
	if n.sum != n.covered {
		c.fault(record.InoString(n.owner), "%d bytes in extents, the inode says %d", n.sum, n.covered)
	}
	if n.floor != 0 && !n.queued {
		c.fault(record.InoString(n.owner), "a cut is pending, but not queued")
	}
}

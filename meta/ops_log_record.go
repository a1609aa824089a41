package meta

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// LogRecord is one record of a sync log: what a file's programs wrote between two syncs. Where its
// ranges overlap, they have the same bytes.
type LogRecord struct {
	Ino      honeyant.Ino
	At       honeyant.Time   // of the last write
	KillPriv bool            // as in Commit
	Pass     []JournalRecord // in a journal's first record, if the leader may lack it

	writes []LoggedWrite
	zeros  []loggedZeros
}

// LoggedWrite is a range of a file with its bytes.
type LoggedWrite struct {
	Offset uint64
	Data   []byte
}

// loggedZeros is a range that was written with zeros.
type loggedZeros struct {
	offset uint64
	length uint32
}

// zeroBlock is the unit in which zeros are left out. Most pages of a database have unused space.
// Without it, a page and its headers fit into one sector of the log instead of two.
const zeroBlock = 64

// Add adds a written range. The record keeps data.
func (r *LogRecord) Add(offset uint64, data []byte) {
	for len(data) > 0 {
		zero, n := startsWithZeros(data), zeroBlock
		for n < len(data) && startsWithZeros(data[n:]) == zero {
			n += zeroBlock
		}
		if n = min(n, len(data)); zero {
			r.zeros = append(r.zeros, loggedZeros{offset, uint32(n)})
		} else {
			r.writes = append(r.writes, LoggedWrite{offset, data[:n]})
		}
		offset, data = offset+uint64(n), data[n:]
	}
}

func startsWithZeros(b []byte) bool {
	return len(b) >= zeroBlock && [zeroBlock]byte(b) == [zeroBlock]byte{}
}

// Writes returns the written ranges, in any order.
func (r *LogRecord) Writes() []LoggedWrite {
	all := slices.Clone(r.writes)
	for _, z := range r.zeros {
		all = append(all, LoggedWrite{z.offset, make([]byte, z.length)})
	}
	return all
}

// Fields encodes or decodes a record. A decoded one shares the memory of the input.
func (r *LogRecord) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Ino)
	wire.Time(c, &r.At)
	c.Bool(&r.KillPriv)
	wire.Slice(c, &r.writes, honeyant.ChunkSize, func(c *wire.Codec, w *LoggedWrite) {
		wire.Uint(c, &w.Offset)
		c.View(&w.Data, honeyant.ChunkSize)
	})
	wire.Slice(c, &r.Pass, MaxJournalRecords, journalRecord)
	if !c.More() {
		return
	}
	total := uint64(0)
	wire.Slice(c, &r.zeros, honeyant.ChunkSize, func(c *wire.Codec, z *loggedZeros) {
		wire.Uint(c, &z.offset)
		wire.Uint(c, &z.length)
		if total += uint64(z.length); total > honeyant.ChunkSize {
			c.Failf("more than %d zeros in a record", honeyant.ChunkSize)
		}
	})
}

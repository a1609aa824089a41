package pebblekv

import (
	"bytes"
	"cmp"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Defaults of Options: the metadata row of the memory table (rule 37).
const (
	DefaultCacheBytes    = 4 << 20
	DefaultMemtableBytes = 2 << 20
)

// stallDepth is the number of overlapping flushes at which writes wait for compaction. Pebble ranks
// L0 by its depth over l0Threshold, so a lower one could be reached while other levels go first.
const stallDepth = 24

// Options of a DB. The zero value means the documented defaults.
type Options struct {
	CacheBytes    int64  // block cache; DefaultCacheBytes if 0
	MemtableBytes uint64 // of each of two memtables; DefaultMemtableBytes if 0
	// WAL keeps a write-ahead log, so that ApplySync can make single batches durable.
	WAL bool
	// Strict, with WAL, syncs each batch before it writes the next. Open can then tell damage near
	// the end of the log from a torn write (P4).
	Strict bool
	// ApartFrom keeps the keys from this one on in other files than those before it. Keys that are
	// appended before it then overlap no file, so no compaction rewrites them.
	ApartFrom []byte
	// Brief suits a checkpoint that is open for a moment: opening it reads no tables, and compacts
	// only when that is urgent.
	Brief bool
	// ReadOnly opens a database that exists, and writes nothing to it.
	ReadOnly bool
	// Owner, if set, is told the error that makes the database fail. It must not block.
	Owner interface{ DatabaseFailed(error) }
	FS    vfs.FS       // the real disk if nil
	Log   *slog.Logger // slog.Default if nil
}

func (d *DB) pebbleOptions(o Options) *pebble.Options {
	p := &pebble.Options{
		CacheSize:                   cmp.Or(o.CacheBytes, DefaultCacheBytes),
		MemTableSize:                cmp.Or(o.MemtableBytes, DefaultMemtableBytes),
		MemTableStopWritesThreshold: 2,
		FS:                          d.disk,
		DisableWAL:                  !o.WAL,
		FormatMajorVersion:          formats[0].pebble, // a database that has a later one keeps it
		CompactionConcurrencyRange:  func() (int, int) { return 1, 1 },
		MaxOpenFiles:                256,
		L0CompactionThreshold:       o.l0Threshold(),
		L0StopWritesThreshold:       stallDepth,
		LBaseMaxBytes:               16 << 20,
		ReadOnly:                    o.ReadOnly,
		DisableTableStats:           o.Brief,
		Logger:                      d.fault,
		EventListener:               d.fault.listener(),
	}
	// Pebble takes the memory of its memtables out of the block cache, of which nothing was left.
	p.CacheSize += int64(p.MemTableSize) * int64(p.MemTableStopWritesThreshold)
	// The default scheduler wakes ten times a second in case the allowed concurrency has grown.
	// Ours is constant, and this one differs in nothing else.
	p.Experimental.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
	p.Experimental.SpanPolicyFunc = o.spanFrom
	p.EnsureDefaults()
	for i := range p.Levels {
		p.Levels[i].FilterPolicy = smallFilters{10}
	}
	return p
}

// l0Threshold is twice the number of overlapping flushes that start a compaction.
func (o Options) l0Threshold() int {
	switch {
	case o.Brief:
		return stallDepth // the most that Pebble takes
	case o.WAL:
		return 2 // Raft's entries do not overlap, and must give their space back at once
	default:
		return 8 // each flush of metadata spans all tables, so each compaction rewrites the base level
	}
}

// spanFrom tells Pebble where a file that begins with a key must end.
func (o Options) spanFrom(first []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	if bytes.Compare(first, o.ApartFrom) < 0 {
		end = o.ApartFrom
	}
	return pebble.SpanPolicy{}, end, nil
}

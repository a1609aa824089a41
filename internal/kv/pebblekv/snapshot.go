package pebblekv

// A long read of one moment must not hold up writes. A checkpoint has to flush first, and an open
// iterator keeps memtables alive. A snapshot does neither.

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/honeyant/honeyant"
)

// Snapshot is the content of a DB at one moment. It is for one goroutine at a time.
type Snapshot struct {
	d    *DB
	view *pebble.Snapshot
}

// Snapshot returns the present content without touching the disk. DB.Close waits until the
// snapshot is closed.
func (d *DB) Snapshot() (*Snapshot, error) {
	if !d.calls.enter() {
		return nil, honeyant.E("pebblekv.Snapshot", honeyant.Unavailable, d.dir, pebble.ErrClosed)
	}
	return &Snapshot{d: d, view: d.db.NewSnapshot()}, nil
}

// Scan is kv.Reader.Scan.
func (s *Snapshot) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.d.scan(s.view, lower, upper, fn, (*pebble.Iterator).First, (*pebble.Iterator).Next)
}

// Close must be called once.
func (s *Snapshot) Close() error {
	defer s.d.calls.leave()
	return s.view.Close()
}

package chunk

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/honeyant/honeyant"
)

// MaxOpenSegments is how many segments a store keeps open, besides those in use at the moment.
const MaxOpenSegments = 256

// row is what a store knows of a segment without opening it. Store.mu guards what changes.
type row struct {
	number  uint64
	salt    uint64
	end     int64  // bytes given out
	punched int64  // bytes before end that are freed
	payload int64  // sum of the weights of its live records
	sum     uint64 // XOR of their inventory hashes
	live    int32  // records in the catalog
	packed  bool
	sealed  bool // cut to its end, never appended to again
	broken  bool // a write or sync failed, or parts cannot be read: it stays as it is
	sidecar bool // an .idx file may be there
}

const rowMemory = 64 + 8

// footprint returns what it occupies without what is reserved ahead, in bytes.
func (r *row) footprint() int64 { return r.end - r.punched }

// waste returns what compaction would free.
func (r *row) waste() int64 { return max(0, r.footprint()-sectorSize-r.payload) }

func (r *row) unit() int64 {
	if r.packed {
		return packUnit
	}
	return sectorSize
}

func (r *row) address(off int64) address { return generation(r.number, uint32(off/r.unit())) }

func (r *row) offset(at address) int64 { return int64(sectorOf(at)) * r.unit() }

// count adds a live record, or with n = -1 takes it off. The weight of a damaged one is a guess.
func (r *row) count(e slot, weight int64, n int32) {
	r.live += n
	r.sum ^= e.hash()
	if r.payload = max(0, r.payload+int64(n)*weight); r.live == 0 {
		r.payload = 0
	}
}

// segmentTable is a store's segments. Store.mu guards it.
type segmentTable struct {
	s       *Store
	rows    []*row // in order of number
	open    map[uint64]*segment
	clock   atomic.Int64 // counts uses
	used    int64        // sum of footprints
	payload int64        // sum of payloads
}

func (t *segmentTable) search(number uint64) (int, bool) {
	return slices.BinarySearchFunc(t.rows, number, func(r *row, n uint64) int { return cmp.Compare(r.number, n) })
}

// row returns nil if there is no such segment.
func (t *segmentTable) row(number uint64) *row {
	if i, ok := t.search(number); ok {
		return t.rows[i]
	}
	return nil
}

func (t *segmentTable) add(r *row) {
	i, _ := t.search(r.number)
	t.rows = slices.Insert(t.rows, i, r)
	t.used += r.footprint()
	t.payload += r.payload
}

// drop forgets a segment. Its file stays open for those who use it.
func (t *segmentTable) drop(r *row) (open *segment) {
	if i, ok := t.search(r.number); ok {
		t.rows = slices.Delete(t.rows, i, i+1)
		t.used -= r.footprint()
		t.payload -= r.payload
	}
	open = t.open[r.number]
	delete(t.open, r.number)
	return open
}

// change keeps the sums right while f changes a row.
func (t *segmentTable) change(r *row, f func()) {
	used, payload := r.footprint(), r.payload
	f()
	t.used += r.footprint() - used
	t.payload += r.payload - payload
}

func (t *segmentTable) count(r *row, e slot, weight int64, n int32) {
	t.change(r, func() { r.count(e, weight, n) })
}

// where returns the rows that f chooses. It takes Store.mu.
func (t *segmentTable) where(f func(*row) bool) (rows []*row) {
	t.s.mu.RLock()
	defer t.s.mu.RUnlock()
	for _, r := range t.rows {
		if f(r) {
			rows = append(rows, r)
		}
	}
	return rows
}

// acquire returns a segment with its file open; release it. It takes Store.mu. Kind Corrupt: there
// is no such segment, or the disk cannot open it.
func (t *segmentTable) acquire(number uint64) (*segment, error) {
	const op = "chunk.Store"
	s := t.s
	s.mu.RLock()
	seg := t.hold(number)
	s.mu.RUnlock()
	if seg != nil {
		return seg, nil
	}
	f, err := s.fs.Open(segmentName(number))
	if errors.Is(err, honeyant.NotExist) || diskDied(err) {
		return nil, corrupt(op, segmentName(number), "%v", err)
	}
	if err != nil {
		return nil, honeyant.E(op, honeyant.Unavailable, segmentName(number), err)
	}
	s.mu.Lock()
	var idle *segment
	switch r := t.row(number); {
	case t.open == nil:
		err = errClosed(op)
	case r == nil:
		err = corrupt(op, segmentName(number), "no such segment")
	case t.open[number] == nil:
		idle, f = t.keep(s.newSegment(r, f)), nil
	}
	seg = t.hold(number)
	s.mu.Unlock()
	if idle.release(); f != nil {
		_ = f.Close() // never used
	}
	return seg, err
}

// hold is acquire for a segment that is open, else nil.
func (t *segmentTable) hold(number uint64) *segment {
	seg := t.open[number]
	if seg != nil {
		seg.refs.Add(1)
		seg.lastUse.Store(t.clock.Add(1))
	}
	return seg
}

// keep enters an open segment. If that makes too many, it returns the one that was idle for
// longest, which is to be released without Store.mu.
func (t *segmentTable) keep(seg *segment) (idle *segment) {
	if len(t.open) >= MaxOpenSegments {
		for _, o := range t.open {
			if (o.sealed || o.broken) && o.refs.Load() == 1 && (idle == nil || o.lastUse.Load() < idle.lastUse.Load()) {
				idle = o
			}
		}
	}
	if idle != nil {
		delete(t.open, idle.number)
	}
	t.open[seg.number] = seg
	return idle
}

// close releases all segments. It takes Store.mu.
func (t *segmentTable) close() {
	t.s.mu.Lock()
	open := t.open
	t.open = nil
	t.s.mu.Unlock()
	for _, seg := range open {
		seg.release()
	}
}

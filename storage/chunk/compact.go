package chunk

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/disk"
)

// Deletes leave dead records in segments. Compaction gives that space back while reads and deletes
// go on, and a crash may come at any step.
//
// Two things hold throughout [C11]. An original is removed only after its copy is synced and a
// checkpoint names the copy. And a record that is deleted meanwhile is marked dead in the copy too,
// so it never comes back.

// compaction is one step: it copies the live records of some segments into a new one, makes a
// checkpoint, and removes the old ones. If there is no room for all records of the first segment,
// it copies only the last ones, and truncates that segment.
type compaction struct {
	*housekeeping
	room  writeBudget
	parts []part
	moves []move

	to      row
	file    disk.File // nil until there is something to copy
	buf     []byte    // what follows the bytes written
	written int64
}

// part is what a step takes of a segment: all bytes from the offset from on.
type part struct {
	*row
	from int64
}

type move struct {
	entry  // with the new address
	part   int
	weight int64
}

func copyName(number uint64) string { return fmt.Sprintf("%012x.new", number) }

// compact makes one step. Segments that it fails on are left alone for a while.
func (k *housekeeping) compact(victims []*row, space writeBudget) (err error) {
	s := k.s
	c := &compaction{housekeeping: k, room: space, to: row{end: sectorSize, packed: true, sealed: true}}
	s.mu.Lock()
	s.index.gone = map[slot]bool{}
	s.mu.Unlock()
	defer func() {
		if c.file != nil {
			_ = c.file.Close()                  // synced, or not needed
			if err != nil && s.sound() == nil { // else a checkpoint may name it
				err = errors.Join(err, s.fs.Remove(copyName(c.to.number)))
			}
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.index.gone = nil
		s.copied = 0
	}()
	for _, r := range victims {
		more, err := c.take(r)
		if err != nil {
			k.postpone(r.number)
			return fmt.Errorf("compacting %s: %w", segmentName(r.number), err)
		}
		if !more {
			break
		}
	}
	if err = c.commit(); err != nil {
		for _, p := range c.parts {
			k.postpone(p.number)
		}
	}
	return err
}

// take copies what fits of a segment, and reports whether there may be room for another one.
func (c *compaction) take(r *row) (bool, error) {
	seg, err := c.s.segments.acquire(r.number)
	if err != nil {
		return false, err
	}
	defer seg.release()
	records, err := c.survey(seg)
	if err != nil {
		return false, err
	}
	first, size := len(records), c.to.end-sectorSize
	for ; first > 0 && len(c.moves)+len(records)-first < packedMost; first-- {
		size += records[first-1].weight()
		if size > c.room.step {
			if first == len(records) && len(c.parts) == 0 && size <= c.room.most {
				first--
			}
			break
		}
	}
	p := part{row: r}
	if first > 0 {
		if len(c.parts) > 0 {
			return false, nil
		}
		last := records[first-1]
		p.from = (last.bodyOffset() + int64(last.stored) + r.unit() - 1) / r.unit() * r.unit()
		if !r.packed {
			p.from = r.offset(last.at) + int64(last.sectors)*sectorSize
		}
		if p.from >= r.end {
			return false, honeyant.E("chunk.Store", honeyant.NoSpace, "", errors.New("no room to copy a record"))
		}
	}
	c.parts = append(c.parts, p)
	for _, rec := range records[first:] {
		if err := c.copy(seg, rec); err != nil {
			return false, err
		}
	}
	return first == 0, nil
}

// pacedReader pauses between reads, as keeper.pace does.
type pacedReader struct {
	io.ReaderAt
	k *housekeeping
}

func (r pacedReader) ReadAt(p []byte, off int64) (int, error) {
	if err := r.k.pace(max(int64(len(p)), smallChunk)); err != nil {
		return 0, err
	}
	return r.ReaderAt.ReadAt(p, off)
}

// survey returns the live records of a sealed segment. It fails unless they are exactly those of
// the catalog: a record whose head is damaged stays where it is, until the leader has replaced it.
func (c *compaction) survey(seg *segment) ([]*record, error) {
	found := seg.scanUpTo(pacedReader{seg.file, c.housekeeping}, sectorSize, seg.end)
	if err := c.pace(0); err != nil {
		return nil, err
	}
	if found.holes || found.future {
		return nil, errors.New("it cannot be read whole")
	}
	records := slices.DeleteFunc(slices.Clone(found.records), func(r *record) bool { return r.status != live })
	if records, ok := c.agree(seg, records); ok {
		return records, nil
	}
	// The catalog lists dead records after a crash, and never those of a put that failed.
	records = records[:0]
	for _, rec := range found.records {
		e := entry{slot{hashID(rec.id), uint64(rec.gen)}, rec.at}
		at, err := c.s.index.where(e.slot)
		switch {
		case err != nil:
			return nil, err
		case at != e.at:
		case rec.status == live:
			records = append(records, rec)
		case rec.status != suspect:
			c.s.forget(e.slot)
		}
		if err := c.pace(sectorSize); err != nil {
			return nil, err
		}
	}
	if records, ok := c.agree(seg, records); ok {
		return records, nil
	}
	return nil, errors.New("it has a damaged record")
}

// agree drops the records that were deleted meanwhile, and compares the rest with the catalog.
func (c *compaction) agree(seg *segment, records []*record) ([]*record, bool) {
	s := c.s
	s.erasing.shut()
	defer s.erasing.open()
	s.mu.Lock()
	defer s.mu.Unlock()
	var found row
	records = slices.DeleteFunc(records, func(r *record) bool {
		e := slot{hashID(r.id), uint64(r.gen)}
		if !s.index.gone[e] {
			found.count(e, r.weight(), 1)
		}
		return s.index.gone[e]
	})
	if found.live != seg.live || found.sum != seg.sum {
		return nil, false
	}
	s.segments.change(seg.row, func() { seg.payload = found.payload })
	return records, true
}

// copy appends a record. Its bytes and their checksums stay as they are stored, so a damaged chunk
// stays damaged, and no key is needed.
func (c *compaction) copy(seg *segment, rec *record) error {
	if c.file == nil {
		if err := c.create(); err != nil {
			return err
		}
	}
	to := *rec
	to.at = c.to.address(c.to.end)
	to.head = headSize(rec.sum.Length, rec.flags)
	head, err := c.next(int64(to.head))
	if err != nil {
		return err
	}
	to.encodeHead(head, saltSeed(c.to.salt))
	for done := int64(0); done < int64(rec.stored); {
		b, err := c.next(min(int64(rec.stored)-done, slabBody))
		if err != nil {
			return err
		}
		if _, err := readFull(seg.file, b, rec.bodyOffset()+done); err != nil {
			return err
		}
		done += int64(len(b))
	}
	c.moves = append(c.moves, move{entry{slot{hashID(rec.id), uint64(rec.gen)}, to.at}, len(c.parts) - 1, rec.weight()})
	_, err = c.next(packedSize(c.to.end) - c.to.end)
	return err
}

func (c *compaction) create() (err error) {
	c.to.number, err = c.s.newNumber()
	if err != nil {
		return err
	}
	h := newSegmentHeader(c.s.key, c.to.number, true)
	c.file, err = c.s.fs.Create(copyName(c.to.number))
	if err != nil {
		return c.blame(err)
	}
	c.to.salt = h.salt
	c.buf = append(make([]byte, 0, 2*slabBody), h.encode()...)
	return nil
}

// next returns the next n bytes of the new segment, zeros, to be filled before the next call.
func (c *compaction) next(n int64) ([]byte, error) {
	if len(c.buf) >= slabBody {
		if err := c.write(); err != nil {
			return nil, err
		}
	}
	c.buf = append(c.buf, zeros[:n]...)
	c.to.end += n
	return c.buf[len(c.buf)-int(n):], nil
}

func (c *compaction) write() error {
	n := int64(len(c.buf))
	_, err := c.file.WriteAt(c.buf, c.written)
	if err == nil && c.written/syncEvery != c.to.end/syncEvery {
		err = c.file.Sync()
	}
	if err != nil {
		return c.blame(err)
	}
	c.buf = c.buf[:0]
	c.written = c.to.end
	c.s.mu.Lock()
	c.s.copied = c.written
	c.s.mu.Unlock()
	return c.pace(n)
}

// commit switches the store to the copies, and removes the originals. Deletes wait from markGone
// until the originals are gone for good. Otherwise a record could be dead in one place and live in
// the other.
func (c *compaction) commit() error {
	s := c.s
	if c.file != nil {
		if err := c.write(); err != nil {
			return err
		}
		if err := c.file.Sync(); err != nil {
			return c.blame(err)
		}
	}
	if c.parts[0].from > 0 {
		if err := s.dropSidecars(c.parts[0].row); err != nil {
			return err
		}
	}
	s.erasing.shut()
	defer s.erasing.open()
	if err := c.markGone(); err != nil {
		return c.blame(err)
	}
	d := c.draft()
	after := c.amend(d)
	err := c.save(d, func() (func(), error) {
		if c.file == nil {
			return func() { c.apply(after) }, nil
		}
		if err := s.fs.Rename(copyName(c.to.number), segmentName(c.to.number)); err != nil {
			return nil, err
		}
		return func() { c.apply(after) }, s.fs.SyncDir()
	})
	if err != nil {
		return err
	}
	for _, p := range c.parts {
		delete(c.postponed, p.number)
		if p.from == 0 {
			d.empty = append(d.empty, p.row)
		} else if err := s.cut(p.row); err != nil {
			return err
		}
	}
	return s.unlink(d.empty...)
}

// markGone marks the copies of records that were deleted meanwhile.
func (c *compaction) markGone() error {
	var marks []address
	c.s.mu.RLock()
	c.moves = slices.DeleteFunc(c.moves, func(m move) bool {
		gone := c.s.index.gone[m.slot]
		if gone {
			marks = append(marks, m.at)
		}
		return gone
	})
	c.s.mu.RUnlock()
	if len(marks) == 0 {
		return nil
	}
	for _, at := range marks {
		if _, err := c.file.WriteAt([]byte(magicDead), c.to.offset(at)); err != nil {
			return err
		}
	}
	return c.file.Sync()
}

// amend enters the moves into the draft of a checkpoint. It returns the new rows of the parts.
func (c *compaction) amend(d *draft) (after []*row) {
	for _, p := range c.parts {
		after = append(after, d.rows[slices.IndexFunc(d.rows, func(r *row) bool { return r.number == p.number })])
	}
	moved := make(map[slot]bool, len(c.moves))
	for _, m := range c.moves {
		moved[m.slot] = true
		after[m.part].count(m.slot, m.weight, -1)
		c.to.count(m.slot, m.weight, 1)
	}
	d.changes = slices.DeleteFunc(d.changes, func(e entry) bool { return moved[e.slot] })
	for _, m := range c.moves {
		d.changes = append(d.changes, m.entry)
	}
	if r, from := after[0], c.parts[0].from; from > 0 {
		// What was cut off and not copied is assumed to have been holes. So the space that the rest
		// of the segment takes is never underestimated.
		r.punched = max(0, r.punched-max(0, r.end-from-c.to.payload))
		r.end = from
		d.cut = r.number
	}
	if c.file != nil {
		d.rows = append(d.rows, &c.to)
	}
	return after
}

// apply does in memory what amend did to the draft. Store.mu is held.
func (c *compaction) apply(after []*row) {
	t := &c.s.segments
	for i, p := range c.parts {
		a := after[i]
		t.change(p.row, func() {
			p.end = a.end
			p.punched = a.punched
			p.payload = a.payload
			p.sum = a.sum
			p.live = a.live
		})
		c.emptied = c.emptied || p.from > 0 && p.live == 0
	}
	for _, m := range c.moves {
		c.s.index.changed[m.slot] = m.at
	}
	if c.file != nil {
		to := c.to
		t.add(&to)
		c.emptied = c.emptied || to.live == 0
	}
	c.s.copied = 0
}

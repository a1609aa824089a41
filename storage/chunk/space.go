package chunk

import (
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/disk"
)

// Records of a class share a segment: the sync of a small chunk need not wait for the
// bytes of a large one.
const (
	classSmall = iota
	classLarge
	classPacked // instead of classSmall, once the store is upgraded
	classes

	smallChunk = 256 << 10 // bytes; up to here a chunk is small

	// fillStep is how much room for small chunks is filled with zeros at a time, in bytes. Syncing
	// what makes a file longer, or goes into room that is only reserved, takes the file system a
	// transaction of its journal; into what is written already it takes the write alone (ext4: 1.2
	// and 0.4 ms for 128 KiB). Large chunks take so long that it does not count.
	fillStep = 1 << 20
)

// zeros is what room is filled with.
var zeros [256 << 10]byte

// stepPart: no more than one part in so many of the room that is left is reserved ahead for one
// class, since the other one cannot use it.
const stepPart = 8

// allocation is the space for one record.
type allocation struct {
	seg       *segment
	off, size int64 // bytes
}

func (p allocation) address() address { return p.seg.address(p.off) }

// limit returns how much of a capacity may be filled [C8].
func limit(capacity int64) int64 { return capacity - capacity/reservePart }

// capacity returns the configured one, or what the disk gives if that is less; mu is held.
func (s *Store) capacity(free int64) int64 {
	reach := s.used() + s.copied + free
	if !s.noReserve.Load() {
		reach += s.spare // not in free any more
	}
	if s.options.Capacity == 0 || s.options.Capacity > reach {
		return reach
	}
	return s.options.Capacity
}

// used returns the bytes on disk without what is reserved ahead; mu is held.
func (s *Store) used() int64 { return s.segments.used + s.foreign + s.keeper.bytes() }

// giveBack frees what is reserved ahead for chunks of a class, since one of another class needs it;
// growToken is held. Writers have their places before the end.
func (s *Store) giveBack(class int) error {
	s.mu.Lock()
	seg := s.active[class]
	if seg == nil || seg.ahead == 0 {
		s.mu.Unlock()
		return nil
	}
	defer s.segments.hold(seg.number).release()
	end, ahead := seg.end, seg.ahead
	seg.ahead = 0
	s.mu.Unlock()
	if err := seg.file.Truncate(end); err != nil {
		return s.fail(seg, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spare -= ahead
	return nil
}

// diskFree returns what the file system has left, 0 if it does not say.
func (s *Store) diskFree() int64 {
	space, err := s.fs.Space()
	if err != nil {
		s.log.Warn("free space unknown", "error", err)
		return 0
	}
	return space.Free
}

// reserve finds room for a record of n bytes and keeps its segment open; finish ends that.
// With must, only the disk can refuse.
func (s *Store) reserve(op string, class int, n int64, must bool) (allocation, error) {
	for {
		s.mu.Lock()
		if err := s.mayChange(op); err != nil {
			s.mu.Unlock()
			return allocation{}, err
		}
		if p, ok := s.take(class, n); ok {
			s.mu.Unlock()
			return p, nil
		}
		s.wg.Add(1)
		s.mu.Unlock()
		err := s.grow(class, n, must)
		s.wg.Done()
		if err != nil {
			return allocation{}, honeyant.E(op, honeyant.Other, "", err)
		}
	}
}

// take gives out room that is already reserved on disk; mu is held.
func (s *Store) take(class int, n int64) (allocation, bool) {
	seg := s.active[class]
	if seg == nil || n > seg.ahead || seg.full() {
		return allocation{}, false
	}
	p := allocation{s.segments.hold(seg.number), seg.end, n}
	s.segments.change(seg.row, func() { seg.end += n })
	seg.ahead -= n
	s.spare -= n
	seg.places++
	seg.writers++
	s.writing[p.address()] = false
	s.keeper.note(n)
	return p, true
}

func (seg *segment) full() bool { return seg.packed && seg.places >= packedMost }

// grow reserves room for at least n more bytes of a class. What is reserved for others is given
// back before there is none.
func (s *Store) grow(class int, n int64, must bool) error {
	select {
	case s.growToken <- struct{}{}:
		defer func() { <-s.growToken }()
	case <-time.After(waitForPlace):
		return honeyant.E("chunk.Store", honeyant.Unavailable, "", fmt.Errorf("no space reserved within %v", waitForPlace))
	}
	g := s.plan(class, n)
	if g.need > 0 && g.need > g.room {
		for other := range classes {
			if other != class || g.seg == nil {
				if err := s.giveBack(other); err != nil {
					return err
				}
			}
		}
		g = s.plan(class, n)
	}
	if g.need == 0 {
		return nil // somebody else did it meanwhile
	}
	if g.need > g.room && !must {
		return honeyant.E("chunk.Store", honeyant.NoSpace, "", fmt.Errorf("want %d bytes, have %d", g.need, max(0, g.room)))
	}
	step := max(g.need, min(g.ahead, g.room/stepPart)&^(sectorSize-1))
	step = min(step, g.most)
	fill := class != classLarge && !s.copying
	if fill {
		step = max(g.need, min(step, fillStep))
	}
	if g.seg != nil {
		return s.noteRefusal(g.need, s.extend(g.seg, step, g.need, fill))
	}
	return s.noteRefusal(g.need, s.roll(class, step, g.need, fill))
}

// growth is how n more bytes can be had.
type growth struct {
	seg   *segment // the one to extend; nil: a new one
	need  int64    // to reserve at least; 0: there are enough
	most  int64    // that the segment may get
	room  int64    // that may be reserved
	ahead int64    // to reserve if there is room
}

func (s *Store) plan(class int, n int64) growth {
	free := s.diskFree()
	s.mu.RLock()
	defer s.mu.RUnlock()
	most := s.options.SegmentSize
	if class == classPacked {
		most = min(most, maxPacked)
	}
	g := growth{need: n + sectorSize, most: most, room: limit(s.capacity(free)) - s.used() - s.spare, ahead: s.options.ReserveStep}
	if class == classLarge && s.upgraded.Load() { // one chunk must not double a small store
		g.ahead = min(g.ahead, s.used()/stepPart)
	}
	switch seg := s.active[class]; {
	case seg == nil || seg.full() || n > seg.ahead && seg.end+n > most:
	case n <= seg.ahead:
		g.need = 0
	default:
		g.seg, g.need, g.most = seg, n-seg.ahead, most-seg.end-seg.ahead
	}
	return g
}

// reserveRoom reserves bytes of a segment for the records to come, and fills them if wanted; not
// synced.
func (s *Store) reserveRoom(f disk.File, off, size int64, fill bool) error {
	if err := s.reserveBlocks(f, off, size); err != nil || !fill {
		return err
	}
	for end := off + size; off < end; {
		n, err := f.WriteAt(zeros[:min(int64(len(zeros)), end-off)], off)
		if err != nil {
			return err
		}
		off += int64(n)
	}
	return nil
}

// extend makes the active segment's reservation longer by step bytes, at least by need.
func (s *Store) extend(seg *segment, step, need int64, fill bool) error {
	s.mu.RLock()
	from := seg.end + seg.ahead // only the holder of the token changes that while it is active
	s.mu.RUnlock()
	err := s.reserveRoom(seg.file, from, step, fill)
	if errors.Is(err, honeyant.NoSpace) && step > need {
		step = need
		err = s.reserveRoom(seg.file, from, step, fill)
	}
	if err != nil {
		return s.writeError(seg, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	seg.ahead += step
	s.spare += step
	return nil
}

// roll makes a new active segment; the old one is sealed when its last writer is done.
func (s *Store) roll(class int, step, need int64, fill bool) error {
	number, err := s.newNumber()
	if err != nil {
		return err
	}
	h := newSegmentHeader(s.key, number, class == classPacked)
	seg, blame, err := s.createSegment(h, step, fill)
	if errors.Is(err, honeyant.NoSpace) && step > need {
		seg, blame, err = s.createSegment(h, need, fill)
	}
	if blame {
		return s.failFile(segmentName(number), err)
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	old := s.active[class]
	s.active[class] = seg
	s.segments.add(seg.row)
	idle := s.segments.keep(seg)
	s.spare += seg.ahead
	if old != nil {
		s.segments.hold(old.number).active = false
	}
	s.mu.Unlock()
	idle.release()
	if old != nil {
		s.settle(old)
		old.release()
	}
	return nil
}

// deactivate makes the active segments that f chooses take no more records, and seals those without
// writers.
func (s *Store) deactivate(f func(class int, seg *segment) bool) {
	var ended []*segment
	s.growToken <- struct{}{}
	s.mu.Lock()
	for class, seg := range s.active {
		if seg != nil && f(class, seg) {
			s.active[class], seg.active = nil, false
			ended = append(ended, s.segments.hold(seg.number))
		}
	}
	s.mu.Unlock()
	<-s.growToken
	for _, seg := range ended {
		if s.mayRetire(seg) {
			s.retireClaimed(seg)
		}
		seg.release()
	}
}

// trim frees what of the place p lies beyond keep bytes. written reports whether anything of the
// record may be on disk already.
func (s *Store) trim(p *allocation, keep int64, written bool) {
	seg, back := p.seg, p.size-keep
	s.mu.Lock()
	last := !written && seg.active && seg.end == p.off+p.size && !s.writing[p.address()]
	if last {
		// Nobody knows of the room: give it out again.
		s.segments.change(seg.row, func() { seg.end -= back })
		seg.ahead += back
		s.spare += back
		if keep == 0 {
			delete(s.writing, p.address())
			p.off = 0 // the next writer's from now on
		}
	}
	s.mu.Unlock()
	if !last && back > 0 {
		if !s.noReserve.Load() && !seg.packed {
			// ext4 does not punch reserved blocks beyond the end of the file, so move the end. If
			// this fails, so does the sync, or the blocks stay until the segment goes.
			_, _ = seg.file.WriteAt(zeros[:sectorSize], p.off+p.size-sectorSize)
		}
		s.punch(seg, p.off+keep, back)
	}
	p.size = keep
}

// finish ends a writer's hold on its place.
func (s *Store) finish(p allocation) {
	s.mu.Lock()
	p.seg.writers--
	delete(s.writing, p.address())
	s.mu.Unlock()
	s.settle(p.seg)
	p.seg.release()
}

// punch frees the whole sectors among n bytes of a segment that hold nothing, and counts them. What
// it leaves is for compaction.
func (s *Store) punch(seg *segment, off, n int64) {
	if seg.packed && (n < punchFrom || s.copying) { // there the neighbours keep the extent
		return
	}
	end := (off + n) &^ (sectorSize - 1)
	off = (off + sectorSize - 1) &^ (sectorSize - 1)
	if end <= off || s.noPunch.Load() {
		return
	}
	if err := seg.file.Punch(off, end-off); err != nil {
		if errors.Is(err, honeyant.Unsupported) {
			s.noPunch.Store(true)
		}
		s.log.Warn("space not freed: it comes back with its segment", "segment", segmentName(seg.number), "error", err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.segments.change(seg.row, func() { seg.punched += end - off })
}

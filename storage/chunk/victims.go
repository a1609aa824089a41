package chunk

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// Compaction pays for free space by copying live bytes. This file chooses the segments that are
// worth it, the victims: those that free the most for each byte copied come first. Only sealed
// segments are compacted, and a step's size is bounded by the space that is left [C8].

// A store tolerates waste up to its live bytes divided by a part, plus a slack. A busy store with
// room tolerates more, since much of what it would copy dies soon.
const (
	calmPart, calmSlack = 8, 1 << 20
	busyPart, busySlack = 2, 8 << 20

	// A segment is always compacted if its waste exceeds cheapFactor times its live bytes, plus
	// calmSlack.
	cheapFactor = 4

	// Each start begins new segments. Those below tinySegment bytes are joined when there are many.
	tinySegment = 1 << 20
	tinyMost    = 16

	victimsMost = 64        // in one step
	leastRoom   = 256 << 10 // tried on a disk that says it is full

	firstRetry, lastRetry = tidyEvery, time.Hour
)

// writeBudget bounds what one step of compaction writes, in bytes.
type writeBudget struct {
	step int64
	most int64 // for a single record
}

// postponement keeps compaction from a segment that it failed on.
type postponement struct {
	until time.Time
	wait  time.Duration
}

func (k *housekeeping) postpone(number uint64) {
	pause := wait.Next(k.postponed[number].wait, firstRetry, lastRetry)
	k.postponed[number] = postponement{time.Now().Add(pause), pause}
}

// roomNow returns how much a step may write. That comes out of the capacity that puts leave free
// [C8]. Store.mu is held.
func (k *housekeeping) roomNow(free int64) writeBudget {
	s := k.s
	capacity := s.capacity(free)
	taken := s.used() + s.spare
	r := writeBudget{most: min(s.options.SegmentSize, maxPacked) - sectorSize}
	if s.options.Capacity > taken { // a store that is over its capacity has to shrink, too
		r.most = min(r.most, s.options.Capacity-taken-sectorSize)
	}
	r.step = min(r.most, max(leastRoom, min(capacity/reservePart, (capacity-taken)/2)))
	return r
}

// pick returns the sealed segments to compact next, those that gain most for their cost first.
func (k *housekeeping) pick(calm bool) ([]*row, writeBudget) {
	s := k.s
	free := s.diskFree()
	s.mu.RLock()
	maps.DeleteFunc(k.postponed, func(number uint64, _ postponement) bool { return s.segments.row(number) == nil })
	space := k.roomNow(free)
	victims := k.choose(calm || limit(s.capacity(free))-s.used() < s.segments.used-s.segments.payload, space.step)
	s.mu.RUnlock()
	s.deactivate(func(_ int, seg *segment) bool { return slices.Contains(victims, seg.row) })
	s.mu.RLock()
	defer s.mu.RUnlock()
	// Unsealed: it still has writers.
	return slices.DeleteFunc(victims, func(r *row) bool { return !r.sealed }), space
}

// choose returns the victims for a step of so many bytes: wasteful segments, or else tiny ones to
// join. thorough tolerates less waste. Store.mu is held.
func (k *housekeeping) choose(thorough bool, step int64) (victims []*row) {
	t := &k.s.segments
	part, slack := int64(busyPart), int64(busySlack)
	if thorough {
		part = calmPart
		slack = calmSlack
	}
	excess := t.used - sectorSize*int64(len(t.rows)) - t.payload - t.payload/part - slack
	cheap := func(r *row) bool { return r.sealed && r.waste() > calmSlack+cheapFactor*r.payload }
	var wasteful, tiny []*row
	now := time.Now()
	for _, r := range t.rows {
		switch {
		case r.broken || r.sealed && r.live == 0 || now.Before(k.postponed[r.number].until):
		case !r.sealed && !t.open[r.number].active:
		case excess > 0 && r.waste() > r.payload/part, cheap(r):
			wasteful = append(wasteful, r)
		case r.sealed && r.footprint() < tinySegment:
			tiny = append(tiny, r)
		}
	}
	cost := func(r *row) float64 { return float64(r.payload) / float64(r.waste()) }
	slices.SortStableFunc(wasteful, func(a, b *row) int { return cmp.Compare(cost(a), cost(b)) })
	bytes, records := int64(0), int32(0)
	fits := func(r *row) bool {
		bytes += r.payload
		records += r.live
		return bytes <= step && records <= packedMost && len(victims) < victimsMost
	}
	for _, r := range wasteful {
		if excess <= 0 && !cheap(r) {
			continue
		}
		if !fits(r) && len(victims) > 0 {
			break
		}
		victims = append(victims, r)
		excess -= r.waste()
	}
	if len(victims) > 0 || len(tiny) <= tinyMost {
		return victims
	}
	slices.SortStableFunc(tiny, func(a, b *row) int { return cmp.Compare(a.payload, b.payload) })
	for _, r := range tiny {
		if fits(r) {
			victims = append(victims, r)
		}
	}
	if len(victims) < 2 {
		return nil
	}
	return victims
}

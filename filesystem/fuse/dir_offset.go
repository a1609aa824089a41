package fuse

import "sync"

// Directory offsets must fit into 31 bits, or 32-bit programs find directories empty (EOVERFLOW).
// The volume's cookies have 63 bits. So entries are grouped by the top 28 bits of their cookie, and
// an offset is the group plus the number of its entries returned so far.
//
// Offsets mean the same in every open directory, because the kernel may cache a listing and
// continue it through another handle. They can go wrong only in a group with several entries (a few
// dozen in a directory of 100,000): deleting one that was returned would skip another. So an open
// directory remembers the cookies in such groups.
const (
	rankBits   = 3
	ranks      = 1<<rankBits - 1
	groupShift = 63 - (31 - rankBits)
)

// Offsets before the first entry: "." ends at 1, ".." at 2.
const (
	afterDot    = 1
	afterDotDot = 2
)

// dirPosition is the position of an entry in a listing.
type dirPosition struct {
	offset uint64
	cookie uint64 // 0 if unknown
}

// groupOf returns a cookie's group. It is never 0, which is reserved for "." and "..".
func groupOf(cookie uint64) uint64 { return max(cookie>>groupShift, 1) }

func (p dirPosition) group() uint64 { return p.offset >> rankBits }

// next returns the place of the entry that follows.
func (p dirPosition) next(cookie uint64) dirPosition {
	rank := uint64(1)
	if groupOf(cookie) == p.group() {
		rank = min(p.offset&ranks+1, ranks)
	}
	return dirPosition{groupOf(cookie)<<rankBits | rank, cookie}
}

// dirPositions are the positions that an open directory remembers.
type dirPositions struct {
	mu   sync.Mutex // guards what follows
	last dirPosition
	tied map[uint64]uint64 // cookies by offset, of groups with several entries
}

// from returns where to continue after an offset: read after cookie, and skip that many entries of
// the place's group.
func (p *dirPositions) from(offset uint64) (at dirPosition, cookie, skip uint64) {
	at = dirPosition{offset: offset}
	p.mu.Lock()
	defer p.mu.Unlock()
	if offset <= afterDotDot {
		p.last, p.tied = dirPosition{}, nil
		return dirPosition{}, 0, 0
	}
	// Prefer tied to last, whose offset counts only the entries that still exist.
	if cookie, ok := p.tied[offset]; ok {
		at.cookie = cookie
		return at, cookie, 0
	}
	if offset == p.last.offset {
		return p.last, p.last.cookie, 0
	}
	if at.group() > 1 {
		cookie = at.group()<<groupShift - 1
	}
	return at, cookie, offset & ranks
}

// told records the last entry returned.
func (p *dirPositions) told(at dirPosition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at.cookie != 0 {
		p.last = at
	}
}

// tie remembers the cookies of two entries in one group.
func (p *dirPositions) tie(a, b dirPosition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tied == nil {
		p.tied = map[uint64]uint64{}
	}
	p.tied[a.offset], p.tied[b.offset] = a.cookie, b.cookie
}

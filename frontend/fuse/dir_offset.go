package fuse

import "sync"

// Offsets of a listing have to fit into 31 bits, or programs of 32 bits find directories empty
// (EOVERFLOW). A cookie, by which the volume goes on, has 63. Its first 28 make a group, in which
// entries are counted: an offset is the group and how many of it have been told.
//
// Offsets mean the same in each open directory, since the kernel may keep a listing and go on with
// it in another one. Only where a group has several entries, some tens in a directory of 100,000,
// and one that was told is deleted, they would skip another. So an open directory remembers the
// cookies of those.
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

// place is an entry in a listing.
type place struct {
	offset uint64
	cookie uint64 // 0: not known
}

// group is never 0, which has the offsets of the dots.
func groupOf(cookie uint64) uint64 { return max(cookie>>groupShift, 1) }

func (p place) group() uint64 { return p.offset >> rankBits }

// next returns the place of the entry that follows.
func (p place) next(cookie uint64) place {
	rank := uint64(1)
	if groupOf(cookie) == p.group() {
		rank = min(p.offset&ranks+1, ranks)
	}
	return place{groupOf(cookie)<<rankBits | rank, cookie}
}

// places are what an open directory remembers of its listing.
type places struct {
	mu   sync.Mutex // guards what follows
	last place
	tied map[uint64]uint64 // cookies by offset, of groups with several entries
}

// from finds where to go on after an offset: after the cookie, and after so many entries of the
// place's group.
func (p *places) from(offset uint64) (at place, cookie, skip uint64) {
	at = place{offset: offset}
	p.mu.Lock()
	defer p.mu.Unlock()
	if offset <= afterDotDot {
		p.last, p.tied = place{}, nil
		return place{}, 0, 0
	}
	if cookie, ok := p.tied[offset]; ok { // before last, which counts what is there now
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

// told notes the entry that was told last.
func (p *places) told(at place) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at.cookie != 0 {
		p.last = at
	}
}

// tie notes two entries of one group.
func (p *places) tie(a, b place) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tied == nil {
		p.tied = map[uint64]uint64{}
	}
	p.tied[a.offset], p.tied[b.offset] = a.cookie, b.cookie
}
